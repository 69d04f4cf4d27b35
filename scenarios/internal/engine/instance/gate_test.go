package instance

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/alicebob/miniredis/v2/server"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

func startOnRedis(t *testing.T) (*worker, *miniredis.Miniredis) {
	redis := miniredis.RunT(t)
	return startWorker(t, &adapters.Harness{Upstream: redis.Addr()}), redis
}

func TestFaultsAtRequests(t *testing.T) {
	for _, c := range []struct {
		fault    plan.Fault
		executed bool
		state    State
		log      steps
	}{
		{plan.NoFault, true, Returned, steps{deliverylog.Statement}},
		{plan.RequestLost, false, Returned, steps{deliverylog.Statement, deliverylog.LostRequest}},
		{plan.HalfRequest, false, Returned, steps{deliverylog.Statement, deliverylog.LostRequest}},
		{plan.ReplyLost, true, Returned, steps{deliverylog.Statement, deliverylog.LostReply}},
		{plan.HalfReply, true, Returned, steps{deliverylog.Statement, deliverylog.LostReply}},
		{plan.ServerError, false, Returned, steps{deliverylog.Statement, deliverylog.ServerError}},
		{plan.Outage, false, Returned, steps{deliverylog.NetworkBroken, deliverylog.Statement, deliverylog.LostRequest}},
		{plan.Crash, false, Dead, steps{deliverylog.WorkerCrashed}},
	} {
		t.Run("fault="+string(c.fault), func(t *testing.T) {
			w, redis := startOnRedis(t)
			var err error
			call := w.call(once(c.fault), func(context.Context, *Call) error { err = w.send("INCR", "n"); return err })
			w.wait(call)
			w.settle(call, c.state)
			w.wantLog(c.fault, c.log)
			if redis.Exists("n") != c.executed || (err == nil) != (c.fault == plan.NoFault) {
				t.Errorf("executed: %t, want %t; the client got the error %v", redis.Exists("n"), c.executed, err)
			}
			if err := w.send("GET", "n"); (err == nil) != (c.state == Returned) {
				t.Errorf("after the call, a request got the error %v; only a dead instance stays cut off", err)
			}
		})
	}
}

func TestStandbyChangesNoData(t *testing.T) {
	w, redis := startOnRedis(t)
	w.StandBy(true)
	if err := w.send("INCR", "n"); err == nil || redis.Exists("n") || !w.HasAsked() {
		t.Errorf("error %v, executed: %t, noticed: %t", err, redis.Exists("n"), w.HasAsked())
	}
	w.StandBy(false)
	if err := w.send("INCR", "n"); err != nil {
		t.Error(err)
	}
}

func TestOutageOfJobOutlastsAcknowledgement(t *testing.T) {
	for _, returned := range []error{nil, errors.New("it comes again")} {
		w, _ := startOnRedis(t)
		job := once(plan.Outage)
		job.Background = func(*proxy.Request, Origin, bool) bool { return true }
		w.group.Go(t.Context(), w.Instance, job, func(ctx context.Context, _ *Call) error {
			<-ctx.Done()
			return nil
		})
		if w.send("INCR", "n") == nil {
			t.Fatal("the job met no outage")
		}
		w.wait(w.call(Script{}, func(context.Context, *Call) error { return returned }))
		if err := w.send("INCR", "n"); (err == nil) == (returned == nil) {
			t.Errorf("a delivery returned %v, and the next request %v", returned, err)
		}
	}
}

func TestOnlySameRequestIsRetry(t *testing.T) {
	lost := steps{deliverylog.Statement, deliverylog.LostReply, deliverylog.Statement}
	for second, want := range map[string]steps{"INCR": append(lost, deliverylog.Retried), "DECR": lost} {
		w, _ := startOnRedis(t)
		c := w.call(once(plan.ReplyLost), func(context.Context, *Call) error { return errors.Join(w.send("INCR", "n"), w.send(second, "n")) })
		w.settle(c, Returned)
		w.wantLog(plan.ReplyLost, want)
		if trace := c.Trace(); len(trace) != 2 || trace[0].Fault != plan.ReplyLost || trace[1].Number != 2 {
			t.Errorf("%s: the trace is %v, want the broken request and request 2", second, trace)
		}
	}
}

func TestHeartbeatPassesStallButNotCutOff(t *testing.T) {
	for fault, passes := range map[plan.Fault]bool{plan.Stall: true, plan.CutOff: false} {
		w, redis := startOnRedis(t)
		c := w.call(once(fault), w.increment)
		w.settle(c, Parked)
		if err := w.send("INCR", "heartbeat"); (err == nil) != passes || redis.Exists("heartbeat") != passes || !c.HasBackground() {
			t.Errorf("%s: the heartbeat got the error %v, want it to pass: %t; noticed: %t", fault, err, passes, c.HasBackground())
		}
		if redis.Exists("n") {
			t.Errorf("%s: the parked request reached the server", fault)
		}
		c.Step(plan.NoFault)
		w.settle(c, Returned)
		if !redis.Exists("n") || len(c.Trace()) != 1 {
			t.Errorf("%s: executed: %t, with %d requests in the trace, want only the parked one", fault, redis.Exists("n"), len(c.Trace()))
		}
	}
}

func TestScanIsOneStep(t *testing.T) {
	for scans, want := range map[bool]int{false: 3, true: 2} {
		w, _ := startOnRedis(t)
		c := w.call(Script{Stepwise: true, Scans: scans}, func(context.Context, *Call) error {
			return errors.Join(w.send("GET", "a"), w.send("GET", "b"), w.send("INCR", "n"))
		})
		for range want {
			w.settle(c, Parked)
			c.Step(plan.NoFault)
		}
		w.settle(c, Returned)
		if len(c.Trace()) != want || w.err != nil {
			t.Errorf("Scans=%t: %d requests in the trace and the error %v, want %d and no error", scans, len(c.Trace()), w.err, want)
		}
	}
}

func TestServerReportsBlockedCall(t *testing.T) {
	holder, redis := startOnRedis(t)
	lock, unlock := context.WithCancel(t.Context())
	defer unlock()
	err := redis.Server().Register("LOCK", func(p *server.Peer, _ string, _ []string) { <-lock.Done(); p.WriteOK() })
	if err != nil {
		t.Fatal(err)
	}
	unknownHolder := func(context.Context, uint32) ([]uint32, error) { return []uint32{0}, nil }
	waiter := startWorker(t, &adapters.Harness{Upstream: redis.Addr(), Blocked: unknownHolder})
	waiter.group = holder.group

	holder.settle(holder.call(once(plan.Stall), holder.increment), Parked)
	// Redis has no session numbers, and with the number 0 the waiter would count as its own holder.
	numbered := Script{Decide: func(s *Stop) plan.Fault { s.Request.Session = 1; return plan.NoFault }}
	c := waiter.call(numbered, func(context.Context, *Call) error { return waiter.send("LOCK", "n") })
	waiter.settle(c, Blocked)
	waiter.settle(c, Blocked) // the log still shows the wait once
	unlock()
	waiter.wait(c)
	waiter.wantLog(plan.NoFault, steps{deliverylog.WaitsForLock, deliverylog.Statement})
}

func TestFaultIsLoggedWhenItsRequestLeaves(t *testing.T) {
	w, _ := startOnRedis(t)
	var events []Event
	script := once(plan.ServerError)
	script.Log = func(e Event) {
		w.recording.Lock()
		defer w.recording.Unlock()
		events = append(events, e)
	}
	w.settle(w.group.Go(t.Context(), w.Instance, script, w.increment), Returned)
	w.recording.Lock()
	defer w.recording.Unlock()
	if len(events) != 2 || events[1].What != deliverylog.ServerError || events[1].At.Sub(events[0].At) != time.Microsecond {
		t.Errorf("the events are %+v, want the fault right after its statement", events)
	}
}
