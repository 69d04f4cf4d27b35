package looptest

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file has one function for each fault of a loop; faults.go has their table. Each gets the [place] at which the fault meets a
// delivery. It either breaks something itself and returns NoFault, or returns the fault that package instance injects at that stop.

// setHit says how to find out whether the fault changed anything.
func (p place) setHit(hit func() bool) {
	p.execution.Mu.Lock()
	defer p.execution.Mu.Unlock()
	p.fault.hit = hit
}

// missed records that the fault changed nothing.
func (p place) missed() plan.Fault {
	p.setHit(func() bool { return false })
	return plan.NoFault
}

// injectInCall leaves the fault to package instance.
func injectInCall(_ context.Context, p place) plan.Fault {
	f := p.fault.Fault
	if f == plan.Crash || (p.stop != nil && p.execution.CanInject(f, p.stop)) {
		p.stop.Aim(&p.fault.Step) // a crash needs no stop, and Aim accepts nil
		return f
	}
	p.execution.suite.CannotTry(p.fault.name(), "it cannot happen at that point, or with this server")
	return p.missed()
}

// failHandler fails the effect. An effect that is a request to the database fails with an error of the server.
func failHandler(ctx context.Context, p place) plan.Fault {
	p.noteFailure()
	if p.fault.isPersistent {
		timeout.Pause(ctx, repeatPause)
	}
	if p.stop == nil || p.stop.Request == nil {
		return plan.HandlerFailed
	}
	p.consumer.refusedWork.Store(p.stop)
	return plan.ServerError
}

func (p place) noteFailure() {
	x := p.execution
	x.Mu.Lock()
	defer x.Mu.Unlock()
	p.message.attempts.failures++
	p.hasFailed = true
	x.toBroker.noteFailure()
	if p.fault.Fault == plan.FailsUntilLimit { // each failure brings the delivery limit closer, so the plan is not stuck
		x.Move()
	}
}

// corruptBody makes the body invalid in JSON, protobuf and Avro. It keeps the id, so that the kit finds the dead letter.
func corruptBody(m *message) {
	overlongVarint := bytes.Repeat([]byte{0xff}, binary.MaxVarintLen64+1)
	m.Body = append(overlongVarint, m.ID...)
	m.defect = "its body cannot be decoded"
}

// shutDown asks the loop to end. An effect fails only if its own context ends with that.
func shutDown(ctx context.Context, p place) plan.Fault {
	p.log(deliverylog.ContextEnded, "")
	p.execution.Mu.Lock()
	p.consumer.Asked = true
	canEnd := p.applying != nil && p.applying.Done() != nil // an effect is in progress, and its context can be cancelled
	p.execution.Mu.Unlock()
	p.consumer.Call.Cancel()
	if canEnd {
		// A client may pass the end on through a goroutine. On a busy machine this wait can outlast a lease, so the log shows it.
		p.park(ctx, func(w *timeout.Stopwatch) bool { return w.Total > quietPeriod })
		p.log(deliverylog.Continues, "")
	}
	return plan.NoFault
}

func endSession(ctx context.Context, p place) plan.Fault {
	p.log(deliverylog.SessionOver, "")
	p.execution.Check("end the session", p.consumer.Client.Expire(ctx))
	return plan.NoFault
}

func letAnotherJoin(ctx context.Context, p place) plan.Fault {
	_, isMember := p.consumer.Client.(groupMember)
	p.consumer.awaitsRebalance.Store(isMember)
	p.execution.startAnother(ctx)
	return plan.NoFault
}

func (p place) partition() int {
	return rig.Locked(&p.execution.Mu, func() int { return p.message.copies[0].partition })
}

// disturb injects a fault of the broker itself, such as the loss of a node. Each kind of broker lists its own.
func disturb(f adapters.BrokerFault) func(context.Context, place) plan.Fault {
	return func(ctx context.Context, p place) plan.Fault {
		hit, err := f.Inject(ctx, p.consumer.Client, p.partition())
		if errors.Is(err, errors.ErrUnsupported) {
			p.execution.ruleOutFault(p.fault, "this broker cannot be broken in such a way")
		}
		if err != nil { // for example, because only one node is left
			return p.missed()
		}
		p.setHit(hit)
		p.log(deliverylog.BrokerDisturbed, string(f.Name))
		return plan.NoFault
	}
}

// park holds a delivery until it may go on, its consumer dies, or its context ends.
func (p place) park(ctx context.Context, mayGoOn func(*timeout.Stopwatch) bool) {
	p.execution.Poll(ctx, func(w *timeout.Stopwatch) bool {
		isCancelled := func() bool { return p.applying != nil && p.applying.Err() != nil }
		return p.consumer.IsDead() || rig.Locked(&p.execution.Mu, isCancelled) || mayGoOn(w)
	})
}

func parkUntilQuiet(ctx context.Context, p place) plan.Fault {
	p.park(ctx, func(w *timeout.Stopwatch) bool { return w.Quiet > quietPeriod })
	return plan.NoFault
}

// crashOncePassed stands still until a commit passes the message. Then the consumer crashes, and whatever it has in memory is lost.
// If nothing moves any more, the handler goes on.
func crashOncePassed(ctx context.Context, p place) plan.Fault {
	const usualHeartbeat = 3 * time.Second // at which a consumer learns that another one has joined
	p.park(ctx, func(w *timeout.Stopwatch) bool {
		return !p.consumer.awaitsRebalance.Load() || w.Total > receiveTimeout+usualHeartbeat
	})
	isPassed := false
	p.park(ctx, func(w *timeout.Stopwatch) bool {
		isPassed = rig.Locked(&p.execution.Mu, func() bool { return p.message.isPassedIn(p.execution.committed) })
		return isPassed || w.Quiet > quietPeriod
	})
	if isPassed {
		p.execution.crash(p.consumer, p.message)
	}
	return plan.NoFault
}

func (x *execution) crash(c *consumer, at *message) {
	x.Log(deliverylog.Event{Message: at.number, Worker: c.Env.Worker, What: deliverylog.WorkerCrashed})
	c.Kill()
}

// letAnotherArrive publishes one more message. A loop that commits what it has read, and not what it has handled, then passes it too
// early.
func letAnotherArrive(ctx context.Context, p place) plan.Fault {
	x := p.execution
	const once = 1
	crash := &fault{Step: plan.Step{Fault: plan.CrashOncePassed}, faultKind: x.suite.kinds[plan.CrashOncePassed], left: once}
	key, partition := string(p.message.Key), p.partition()
	x.publishInBackground(func() { x.publishNew(ctx, key, partition, crash) })
	return parkUntilQuiet(ctx, p)
}

// letOthersOvertake holds a delivery while other consumers handle new messages, until they are done or wait for its locks.
func letOthersOvertake(ctx context.Context, p place) plan.Fault {
	x := p.execution
	x.publishInBackground(func() {
		x.publishNew(ctx, "other", p.fault.Partition)
		if x.partitions == 1 { // such a broker serves its consumers in turn, so the first message may go to the held one
			x.publishNew(ctx, "other", 0)
		}
	})
	p.park(ctx, func(w *timeout.Stopwatch) bool {
		return w.Quiet > quietPeriod || slices.ContainsFunc(rig.Locked(&x.Mu, x.Running), func(c *consumer) bool { return c.Call.WaitsForLock(ctx) })
	})
	return plan.NoFault
}

// publishInBackground publishes beside a parked delivery. A new message first gets its rows from Database.Seed, and that may wait for
// the locks of the delivery. The goroutine counts as parked, so the plan goes on only when both are done.
func (x *execution) publishInBackground(publish func()) {
	x.addParked(1)
	go func() {
		defer x.addParked(-1)
		publish()
	}()
}

// letAnotherTakeOver lets two consumers hold the same message. The first one goes on when the other has finished the message, has
// given it back, or waits for a lock of the server. Only a wait inside the process needs a timer.
func letAnotherTakeOver(ctx context.Context, p place) plan.Fault {
	x, m := p.execution, p.message
	applied := rig.Locked(&x.Mu, func() int { return len(m.applied) })
	endSession(ctx, p)
	x.startAnother(ctx)
	var other *consumer
	repeatAt := commitTimeout
	p.park(ctx, func(w *timeout.Stopwatch) bool {
		if other == nil {
			other = p.successor()
			w.Quiet = 0 // the silence that ends the wait counts from the other consumer's arrival
			if other == nil && w.Total >= repeatAt {
				repeatAt = p.takeAwayAgain(ctx, repeatAt)
			}
			return w.Total > receiveTimeout
		}
		isFinished := rig.Locked(&x.Mu, func() bool {
			takeover := p.number + 1 // the delivery after this one
			wasGivenBack := len(m.workers) > takeover
			return len(m.applied) > applied || m.isPassedIn(x.committed) || wasGivenBack
		})
		if isFinished || other.IsDead() {
			return true
		}
		return other.Call.WaitsForLock(ctx) || w.Quiet > x.Group.Patience
	})
	if other == nil {
		return p.missed()
	}
	return plan.NoFault
}

// takeAwayAgain takes the message from its first consumer once more, because that one's client may have got it back. Both
// times count from the beginning of the takeover: this try was due at dueAt, and the next one is due at nextAt.
func (p place) takeAwayAgain(ctx context.Context, dueAt time.Duration) (nextAt time.Duration) {
	x := p.execution
	if x.suite.Loop.Acks {
		x.redeliver(ctx)
		return 2 * dueAt // a growing pause, because each try uses up a delivery of the message
	}
	x.Check("end the session again", p.consumer.Client.Expire(ctx))
	return dueAt + commitTimeout
}

// successor returns another consumer that has got a message; nil: there is none yet.
func (p place) successor() *consumer {
	for _, c := range rig.Locked(&p.execution.Mu, p.execution.Running) {
		if c != p.consumer && c.Client.Received() != "" {
			return c
		}
	}
	return nil
}

// crashServer kills the loop's database and starts it again. Requests wait at the gate meanwhile.
func crashServer(ctx context.Context, p place) plan.Fault {
	x := p.execution
	x.server.Lock()
	defer x.server.Unlock()
	if !x.suite.CanCrashServer() || p.consumer.IsDead() {
		return p.missed()
	}
	crash := p.event(deliverylog.ServerCrashed, "")
	crash.At = x.Now()
	happened, err := x.CrashServer(ctx)
	x.Check("crash the server", err)
	if !happened {
		x.suite.CannotTry(p.fault.name(), "another test uses the server")
		return p.missed()
	}
	x.Log(crash)
	for _, c := range rig.Locked(&x.Mu, x.Running) {
		c.Proxy.Disconnect()
	}
	return plan.NoFault
}
