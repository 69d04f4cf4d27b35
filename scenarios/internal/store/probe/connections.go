package probe

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// checkConnections lets two workers handle messages, and watches whether their requests come through their own proxies.
// A request that takes another way cannot be lost or cut. If none comes, the harness is refused. If only some methods
// take another way, the returned gap names them.
func checkConnections(ctx context.Context, b *sandbox.Sandbox) (gaps []string, err error) {
	if b.Target.Upstream == "" {
		return nil, nil
	}
	clock := b.NewClock()
	team := worker.NewTeam(&plan.Plan{Zones: []int{0, 0}}, &clock, false)
	keptBefore := false
	for i := range team {
		h, err := b.Open(ctx, &team[i])
		if err != nil {
			return nil, err
		}
		c := &connection{target: b.Target, name: b.Namespace(), worker: i + 1, proxy: b.Proxy(i + 1), used: map[string]bool{}, patience: lateWrite}
		c.isPlugged = h.Plug != nil
		c.useAll(ctx, h)
		if len(c.used) == 0 && len(c.answered) > 0 {
			c.patience = lastChance
			if c.waitForRequest(ctx, c.proxy.Requests()) {
				continue
			}
		}
		if keptBefore = c.keepsTransaction && (i == 0 || keptBefore); keptBefore && i > 0 {
			return nil, fmt.Errorf("scenarios: %s: Begin leaves a transaction open, so a claim ends with its connection and not with a lease: "+
				"put the claim, Call.ApplyTx and the completion into one Inbox.Once, or test their caller with scenarios.Idempotent", b.Target.Name)
		}
		if err := c.refused(); err != nil {
			return nil, fmt.Errorf("scenarios: %s: %w", b.Target.Name, err)
		}
		if past := c.past(); i == 0 && len(past) > 0 {
			gaps = append(gaps, fmt.Sprintf("%s: %s sent no request to it, so no fault could hit one", c.entrance(), strings.Join(past, ", ")))
		}
	}
	return gaps, nil
}

// connection watches the calls of one worker.
type connection struct {
	target target.Target
	name   string // of the namespace
	worker int
	proxy  interface {
		Requests() int
		ConnectError() error
		InTransaction() bool
	}
	messages int
	answered []string        // the methods that succeeded
	used     map[string]bool // those of them that sent a request through the proxy
	patience time.Duration   // how long a call may still send late what it has answered
	failed   error           // the last error of the store

	isPlugged        bool // its test has a db or an addr, and no Env
	keepsTransaction bool // a store with its own functions has returned from Begin inside one
}

// A store may send something after it has answered. That is a bug for the plans to find, and no mistake of the harness.
const (
	lateWrite  = 200 * time.Millisecond // for all calls of a worker together
	lastChance = 2 * time.Second        // if nothing has come at all
	pause      = 10 * time.Millisecond
)

// call makes one call, and watches whether it sends a request.
func (c *connection) call(ctx context.Context, method string, do func(context.Context) error) (ok bool) {
	before := c.proxy.Requests()
	if err := timeout.Call(ctx, do); err != nil {
		c.failed = err
		return false
	}
	c.answered = wording.AppendNew(c.answered, method)
	if c.waitForRequest(ctx, before) {
		c.used[method] = true
	}
	return true
}

// waitForRequest reports whether the worker has sent a request since there were so many. It waits while there is
// patience left.
func (c *connection) waitForRequest(ctx context.Context, before int) bool {
	for ; c.proxy.Requests() == before && c.patience > 0; c.patience -= pause {
		timeout.Pause(ctx, pause)
	}
	return c.proxy.Requests() > before
}

// past lists the methods that sent no request through the proxy.
func (c *connection) past() []string {
	return slices.DeleteFunc(slices.Clone(c.answered), func(method string) bool { return c.used[method] })
}

// useAll calls every method that has to reach the server.
func (c *connection) useAll(ctx context.Context, h *worker.Handle) {
	now, e := plan.Epoch, func(k model.Key) model.Effect { return effectOf(c.name, k) }
	switch k := c.message(); {
	case h.Inbox != nil:
		c.call(ctx, "ApplyOnce", func(ctx context.Context) error {
			_, err := h.Inbox.ApplyOnce(ctx, k.Consumer, k.ID, now, e(k))
			return err
		})
		return
	case h.Consumer != nil:
		c.call(ctx, "Deliver", func(ctx context.Context) error {
			_, err := h.Consumer.Deliver(ctx, deliveryOf(c.name, k))
			return err
		})
		return
	case c.target.Contract.ClaimIsMark: // it may have no other call
		c.call(ctx, "Begin", func(ctx context.Context) error {
			_, _, err := h.Store.Begin(ctx, k.Consumer, k.ID, now, leaseOf(c.target.Contract))
			return err
		})
	}
	type claimed = func(ctx context.Context, k model.Key, r model.Record) error
	for _, m := range []struct {
		name    string
		offered bool
		do      claimed
	}{
		{"Complete", !h.Lacks(model.Complete), func(ctx context.Context, k model.Key, _ model.Record) error {
			return h.Store.Complete(ctx, k.Consumer, k.ID, now)
		}},
		{"CompleteClaim", h.Fencer != nil, func(ctx context.Context, k model.Key, r model.Record) error {
			return h.Fencer.CompleteClaim(ctx, k.Consumer, k.ID, r, now)
		}},
		{"CommitEffect", h.Committer != nil, func(ctx context.Context, k model.Key, r model.Record) error {
			return h.Committer.CommitEffect(ctx, k.Consumer, k.ID, r, now, e(k))
		}},
		{"CompleteResult", h.Keeper != nil, func(ctx context.Context, k model.Key, r model.Record) error {
			return h.Keeper.CompleteResult(ctx, k.Consumer, k.ID, r, now, []byte("result"))
		}},
		{"Release", h.Releaser != nil, func(ctx context.Context, k model.Key, r model.Record) error {
			return h.Releaser.Release(ctx, k.Consumer, k.ID, r, now, now, "probe")
		}},
		{"Extend", h.Extender != nil, func(ctx context.Context, k model.Key, r model.Record) error {
			_, err := h.Extender.Extend(ctx, k.Consumer, k.ID, r, now, 2*leaseOf(c.target.Contract))
			return err
		}},
		{"Bury", h.DeadLetterer != nil, func(ctx context.Context, k model.Key, r model.Record) error {
			return h.DeadLetterer.Bury(ctx, k.Consumer, k.ID, r, now, "probe")
		}},
	} {
		if m.offered && (c.worker == 1 || len(c.answered) == 0) { // a second worker only has to show its connection
			c.claimAndCall(ctx, h, m.name, m.do)
		}
	}
}

// claimAndCall claims a new message, and calls the method with the claim.
func (c *connection) claimAndCall(ctx context.Context, h *worker.Handle, name string, do func(context.Context, model.Key, model.Record) error) {
	k := c.message()
	var claim model.Record
	begin := func(ctx context.Context) (err error) {
		claim, _, err = h.Store.Begin(ctx, k.Consumer, k.ID, plan.Epoch, leaseOf(c.target.Contract))
		return err
	}
	if c.call(ctx, "Begin", begin) {
		c.keepsTransaction = c.keepsTransaction || h.NeedsClaim && c.staysInTransaction(ctx)
		c.call(ctx, name, func(ctx context.Context) error { return do(ctx, k, claim) })
	}
}

// staysInTransaction looks several times, because a cleaner in the background has transactions, too.
func (c *connection) staysInTransaction(ctx context.Context) bool {
	requests := c.proxy.Requests()
	for range 10 {
		if !c.proxy.InTransaction() || c.proxy.Requests() != requests {
			return false
		}
		timeout.Pause(ctx, pause)
	}
	return true
}

// message returns a message that nobody has handled.
func (c *connection) message() model.Key {
	c.messages++
	return newMessage(c.target.Contract, c.worker*100+c.messages, c.name)
}

// entrance names the way to a worker's proxy, as its test knows it.
func (c *connection) entrance() string {
	if c.isPlugged {
		return "the client or address that the kit has passed to it"
	}
	return "Env.Addr"
}

// refused returns why the plans could not break the store's requests.
func (c *connection) refused() error {
	switch {
	case len(c.answered) == 0 && c.failed != nil && c.proxy.Requests() == 0:
		return fmt.Errorf("no request of the store came to %s, and its calls fail: %w", c.entrance(), errors.Join(c.proxy.ConnectError(), c.failed))
	case len(c.answered) == 0 || len(c.past()) < len(c.answered):
		return nil
	case c.isPlugged:
		return fmt.Errorf("the store of worker %d answered %s, but sent nothing to %s: make a new store from that argument each time. "+
			"A store in this process needs scenarios.InMemory instead", c.worker, strings.Join(c.answered, ", "), c.entrance())
	case c.worker > 1:
		return errors.New("a second worker sent nothing to its own Env.Addr: Open must give each handle its own connections to env.Addr, not those of another worker")
	}
	return fmt.Errorf("the store answered %s, but sent nothing to Env.Addr: Open must connect to env.Addr instead of the server's own address (or leave Upstream empty if the store runs in this process)",
		strings.Join(c.answered, ", "))
}
