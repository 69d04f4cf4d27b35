package proxy_test

import (
	"slices"
	"sync"
	"testing"

	"github.com/effectonce/effectonce/chaos/proxy"
)

// ending is what a client got, and what the server kept. An injected error must end as a real one does.
type ending struct {
	answers []string
	kept    string
}

func wantSameEnding(t *testing.T, injected, genuine ending) {
	t.Helper()
	if !slices.Equal(injected.answers, genuine.answers) || injected.kept != genuine.kept {
		t.Errorf("\ninjected: %q\n    real: %q", injected, genuine)
	}
}

// failingGate fails one statement. It counts the failable ones over all requests, prepares aside.
type failingGate struct {
	kind proxy.Kind
	at   int

	mu       sync.Mutex
	failable []string
	broken   []proxy.Reply
}

func failStatement(p *proxy.Proxy, kind proxy.Kind, at int) *failingGate {
	g := &failingGate{kind: kind, at: at}
	p.SetGate(g)
	return g
}

func (g *failingGate) Arrived(r *proxy.Request) {
	g.mu.Lock()
	defer g.mu.Unlock()
	n := g.at - len(g.failable)
	if r.Role != proxy.Prepare {
		g.failable = append(g.failable, r.Failable...)
	}
	if n < 1 || g.at > len(g.failable) {
		r.Release("")
		return
	}
	r.FailAt(n)
	r.Release(g.kind)
}

func (*failingGate) Waits(*proxy.Request) {}

func (g *failingGate) Ended(_ *proxy.Request, reply proxy.Reply) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if reply.Broken != "" {
		g.broken = append(g.broken, reply)
	}
}

// wantFired checks that the fault fired once, at a statement of this name.
func (g *failingGate) wantFired(t *testing.T, name string) proxy.Reply {
	t.Helper()
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.broken) != 1 || !g.broken[0].Failed || g.failable[g.at-1] != name {
		t.Fatalf("want a failed %s at %d of %q; broken: %+v", name, g.at, g.failable, g.broken)
	}
	return g.broken[0]
}
