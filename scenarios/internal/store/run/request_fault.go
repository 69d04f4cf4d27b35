package run

import (
	"context"
	"errors"
	"fmt"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// armed is a fault that waits in a worker's proxy for one request of one call. A nil *armed is no fault.
type armed struct {
	fault  *proxy.ArmedFault
	proxy  *proxy.Proxy
	before int // requests that the worker had made

	inFile func() (hasFired bool) // disarms a fault that needs no proxy; nil: it has one
	detail string                 // of that fault
	cancel context.CancelFunc     // ends the context of the call
}

// committer is an [adapters.File] whose driver can commit a statement, and still return the error of its context. That is the lost
// reply of a file, and its step counts only those commits.
type committer interface {
	Commits() int
	CancelAtCommit(n int, cancel context.CancelFunc) (disarm func() (hasFired bool))
}

// committer returns nil outside the stepped tier, because a commit belongs to a call only if that runs alone.
func (x *Execution) committer() committer {
	if x.Sandbox.Target.File == nil || x.Plan.Tier != plan.Stepped {
		return nil
	}
	file, _ := x.Sandbox.Target.File(x.Sandbox.Namespace()).(committer)
	return file
}

func (x *Execution) failsAfterCommit(s *plan.Step) bool {
	return s.Fault == plan.ReplyLost && x.committer() != nil
}

// fired is what the proxy knows after a call with a fault.
type fired struct {
	fired           bool
	detail          string // what the proxy saw, for people
	unknownProtocol bool
	over            bool // nothing of the call can take effect any more
	notExecuted     bool // the server executed nothing of it
}

// arm prepares the fault that a step asks for.
func (x *Execution) arm(s *plan.Step) (*armed, error) {
	if x.failsAfterCommit(s) {
		a := &armed{detail: "the context ended during a commit, and the driver returned its error", cancel: func() {}}
		a.inFile = x.committer().CancelAtCommit(max(s.Request, 1), func() { a.cancel() })
		return a, nil
	}
	if x.failsInFile(s) {
		return &armed{inFile: x.Sandbox.Target.File(x.Sandbox.Namespace()).Fail(max(s.Request, 1), s.Fault == plan.Conflict)}, nil
	}
	if !s.Fault.AtRequest() || s.RequestTimesOut() || x.Sandbox.Target.Upstream == "" {
		return nil, nil
	}
	p := x.Sandbox.Proxy(s.Worker)
	before := p.Requests()
	f, err := p.Arm(proxy.Fault{Kind: proxy.Kind(s.Fault), Request: max(s.Request, 1), Commands: s.Commands})
	if err != nil {
		return nil, fmt.Errorf("scenarios: %s: %w", x.Sandbox.Target.Name, err)
	}
	return &armed{fault: f, proxy: p, before: before}, nil
}

// failsInFile is for workers that share a pool. A statement belongs to a call only if that runs alone.
func (x *Execution) failsInFile(s *plan.Step) bool {
	t := x.Sandbox.Target
	return s.Fault.IsError() && t.File != nil && t.Upstream == "" && x.Plan.Tier == plan.Stepped
}

// settle disarms the fault. If it fired, settle waits until the server has ended the connection, because until then an
// open transaction holds its locks.
func (a *armed) settle(ctx context.Context) fired {
	if a == nil {
		return fired{}
	}
	if a.inFile != nil {
		return fired{fired: a.inFile(), detail: a.detail}
	}
	state := a.fault.Disarm()
	if !state.Fired {
		return fired{}
	}
	if plan.Fault(state.Kind).IsError() {
		return fired{fired: true, detail: fmt.Sprintf("%s got an error", state.Request), over: a.proxy.Unanswered() == 0}
	}
	ctx, cancel := context.WithTimeout(ctx, timeout.OfConnectionEnd)
	defer cancel()
	select {
	case <-a.fault.Over():
		state = a.fault.State()
	case <-ctx.Done():
	}
	f := fired{fired: true, detail: state.String(), unknownProtocol: state.Protocol == proxy.UnknownProtocol}
	if outcome := state.Outcome(); outcome == proxy.NotExecuted || outcome == proxy.Executed || outcome == proxy.Closed {
		f.over = a.proxy.Unanswered() == 0
		// If the call made several requests, earlier ones may have been executed, or later ones that the driver made instead.
		f.notExecuted = f.over && outcome == proxy.NotExecuted && a.proxy.Requests()-a.before == 1
	}
	return f
}

// traffic counts a worker's requests so far.
type traffic struct{ requests, cuts, aliveChecks, commits int }

func (x *Execution) traffic(w *worker.Worker, h *worker.Handle) (t traffic) {
	if file := x.committer(); file != nil && x.Traffic != nil {
		t.commits = file.Commits()
	}
	if p := x.Sandbox.Proxy(w.Number); p != nil {
		t.requests, t.cuts = p.Requests(), p.Cuts()
	} else if file := x.Sandbox.Target.File; file != nil && x.Traffic != nil {
		t.requests = file(x.Sandbox.Namespace()).Statements()
	} else if x.Traffic != nil {
		t.aliveChecks = h.AliveChecks()
	}
	return t
}

// learnTraffic notes how an undisturbed call used its connection. at is its step of the plan.
func (x *Execution) learnTraffic(at int, before, after traffic) {
	if x.Traffic != nil {
		x.Traffic[at] = plan.CallTraffic{Requests: after.requests - before.requests, Cuts: after.cuts - before.cuts, AliveChecks: after.aliveChecks - before.aliveChecks}
		x.Traffic[at].Commits = after.commits - before.commits
	}
}

var errNotSettled = errors.New("run: the harness has no Settled")
