package chaostier

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
)

const (
	networkLatency = 60 * time.Millisecond // longer than a round waits for a worker
	networkRate    = 2000                  // bytes per second: some calls succeed, slowly
)

// breakNetwork makes the network bad for one worker, or for all.
func (c *chaosRun) breakNetwork(f *environmentFault) error {
	f.breaksCalls = true
	c.run.BeginOutage()
	d := proxy.NetworkFault{Kind: proxy.Kind(f.step.Fault)}
	switch d.Kind {
	case proxy.Latency, proxy.SlowClose:
		d.Latency = networkLatency
	case proxy.Bandwidth:
		d.Rate = networkRate
	}
	var broken []*proxy.BrokenNetwork
	cutOff := map[int]*proxy.Proxy{} // by worker
	for _, h := range c.consumers {
		p := c.run.Sandbox.Proxy(h.worker.Number)
		if p == nil || f.step.Worker != 0 && f.step.Worker != h.worker.Number {
			continue
		}
		begin := p.BreakNetwork
		if f.step.Request > 0 {
			begin = p.BreakNetworkAtRequest
		}
		if one, err := begin(d); err == nil { // a proxy has one network fault at a time
			broken = append(broken, one)
			cutOff[h.worker.Number] = p
		}
	}
	if len(broken) == 0 {
		return nil
	}
	c.active.Add(1)
	began := c.run.Log.Next()
	f.repair = func(context.Context) error {
		defer c.active.Add(-1)
		if d.Kind == proxy.Down {
			f.outage = c.outageOf(cutOff, began)
		}
		fired := 0
		for _, one := range broken {
			state := one.Heal()
			fired += state.Fired()
			c.toxicHits[string(d.Kind)] += one.Hits()
			f.detail = state.String()
		}
		if fired > 0 {
			c.countFired(f.step.Fault)
			f.fired = true
		}
		return nil
	}
	return nil
}

// outageOf leaves out the workers that crashed meanwhile, because a new worker has a new connection.
func (c *chaosRun) outageOf(cutOff map[int]*proxy.Proxy, began int64) outage {
	t := outage{from: began, to: c.run.Log.Next()}
	for number, p := range cutOff {
		if c.run.Sandbox.Proxy(number) == p {
			t.workers = append(t.workers, number)
		}
	}
	return t
}

// withoutConnections runs do while no worker has a connection. All of them have to connect again afterwards.
func (c *chaosRun) withoutConnections(do func() error) error {
	for _, p := range c.run.Sandbox.Proxies() {
		if down, err := p.BreakNetwork(proxy.NetworkFault{Kind: proxy.Down}); err == nil {
			defer down.Heal()
		}
	}
	return do()
}
