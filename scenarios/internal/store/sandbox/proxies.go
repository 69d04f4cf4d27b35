package sandbox

import (
	"errors"
	"fmt"

	"github.com/effectonce/effectonce/chaos/proxy"
)

// Proxy is a worker's proxy; nil: the store has no server, or the worker has not connected yet.
func (b *Sandbox) Proxy(number int) *proxy.Proxy {
	if number > len(b.proxies) {
		return nil
	}
	return b.proxies[number-1]
}

// Proxies lists the proxies that there are.
func (b *Sandbox) Proxies() []*proxy.Proxy {
	var all []*proxy.Proxy
	for _, p := range b.proxies {
		if p != nil {
			all = append(all, p)
		}
	}
	return all
}

// addrOf is where a worker connects: its own proxy.
func (b *Sandbox) addrOf(number int) (string, error) {
	if b.Target.Upstream == "" {
		return "", nil
	}
	if b.Proxy(number) == nil {
		p, err := proxy.Open(proxy.Options{Name: fmt.Sprintf("w%d", number), Upstream: b.upstream(), Pool: b.pool})
		if err != nil {
			return "", fmt.Errorf("scenarios: %s: proxy of w%d: %w", b.Target.Name, number, err)
		}
		b.proxies[number-1] = p
	}
	return b.Proxy(number).Addr(), nil
}

// ReusedSessions reports whether a backend has served two connections in this namespace.
func (b *Sandbox) ReusedSessions() bool { return b.pool != nil && b.pool.Reused() }

// UseFreshSessions turns ReusesSessions off from the next plan on.
func (b *Sandbox) UseFreshSessions() {
	if b.ReusesSessions = false; b.pool != nil {
		b.Discard()
	}
}

func (b *Sandbox) closeProxies() (err error) {
	for _, p := range b.Proxies() {
		err = errors.Join(err, p.Close())
	}
	if b.pool != nil {
		b.pool.Close()
	}
	b.proxies, b.pool = nil, nil
	return err
}

// upstream is the server's address: the harness's, or the one after a failover.
func (b *Sandbox) upstream() string {
	if moved := b.Server.movedTo.Load(); moved != nil {
		return *moved
	}
	return b.Target.Upstream
}

// Redirect leads all workers to the server's new address after a failover.
func (b *Sandbox) Redirect(addr string) {
	b.Server.movedTo.Store(&addr)
	for _, p := range b.Proxies() {
		p.Redirect(addr)
	}
}

// cutProxy ends a worker's connections at once. Its next handle gets a new proxy.
func (b *Sandbox) cutProxy(number int) error {
	p := b.Proxy(number)
	if p == nil {
		return nil
	}
	b.proxies[number-1] = nil
	p.Cut()
	return p.Close()
}
