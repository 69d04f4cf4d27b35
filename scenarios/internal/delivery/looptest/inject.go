package looptest

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// setHit says how to find out whether the fault changed anything.
func (p place) setHit(hit func() bool) {
	p.of.mu.Lock()
	defer p.of.mu.Unlock()
	p.fault.hit = hit
}

func (p place) missed() plan.Fault {
	p.setHit(func() bool { return false })
	return plan.NoFault
}

// injectInCall leaves the fault to package instance.
func injectInCall(_ context.Context, p place) plan.Fault {
	if f := p.fault.Fault; f == plan.Crash || p.stop != nil && p.stop.Allows(f) {
		return f
	}
	return p.missed()
}

func failHandler(ctx context.Context, p place) plan.Fault {
	if p.fault.lasts {
		timeout.Pause(ctx, repeatPause)
	}
	if p.stop == nil || p.stop.Request == nil {
		return plan.HandlerFailed
	}
	return plan.ServerError
}

// garble makes the body invalid in JSON, protobuf and Avro. It keeps the id, so that the kit finds the dead letter.
func garble(m *message) {
	m.Body, m.defect = append(bytes.Repeat([]byte{0xff}, binary.MaxVarintLen64+1), m.ID...), "its body cannot be decoded"
}

// shutDown asks the loop to end. An effect fails only if its own context ends with that.
func shutDown(ctx context.Context, p place) plan.Fault {
	p.log(model.ContextEnded, "")
	p.of.mu.Lock()
	p.to.asked = true
	canEnd := p.applying != nil && p.applying.Done() != nil
	p.of.mu.Unlock()
	if p.to.call.Cancel(); canEnd {
		return standUntilQuiet(ctx, p) // a client may pass the end on through a goroutine
	}
	return plan.NoFault
}

func endSession(ctx context.Context, p place) plan.Fault {
	p.log(model.SessionOver, "")
	p.of.check("end the session", p.to.client.Expire(ctx))
	return plan.NoFault
}

func letAnotherJoin(ctx context.Context, p place) plan.Fault {
	p.of.startAnother(ctx)
	return plan.NoFault
}

func (p place) partition() int {
	return locked(p.of, func() int { return p.message.copies[0].partition })
}

// disturb injects a fault that the broker states.
func disturb(f adapters.BrokerFault) func(context.Context, place) plan.Fault {
	return func(ctx context.Context, p place) plan.Fault {
		var hit func() bool
		var err error
		if f.Inject != nil {
			hit, err = f.Inject(ctx, p.to.client, p.partition())
		} else {
			err = p.of.broker.Disturb(ctx, f.Name, p.partition())
		}
		if errors.Is(err, adapters.ErrNotSupported) {
			p.of.suite.gaps.cannotTry(p.fault, "this broker cannot be broken in such a way")
		}
		if err != nil { // for example, because only one node is left
			return p.missed()
		}
		p.setHit(hit)
		p.log(model.BrokerDisturbed, string(f.Name))
		return plan.NoFault
	}
}

// stand holds a delivery until it may go on, its consumer dies, or its context ends.
func (p place) stand(ctx context.Context, mayGoOn func(*timeout.Stopwatch) bool) {
	p.of.poll(ctx, func(w *timeout.Stopwatch) bool {
		return p.to.IsDead() || locked(p.of, func() bool { return p.applying != nil && p.applying.Err() != nil }) || mayGoOn(w)
	})
}

func standUntilQuiet(ctx context.Context, p place) plan.Fault {
	p.stand(ctx, func(w *timeout.Stopwatch) bool { return w.Quiet > quietFor })
	return plan.NoFault
}

// crashOncePassed stands still until a commit passes the message. Then the consumer crashes, and whatever it has in memory is lost.
// If nothing moves any more, the handler goes on.
func crashOncePassed(ctx context.Context, p place) plan.Fault {
	isPassed := false
	p.stand(ctx, func(w *timeout.Stopwatch) bool {
		isPassed = locked(p.of, func() bool { return p.message.isBefore(p.of.committed) })
		return isPassed || w.Quiet > quietFor
	})
	if isPassed {
		p.of.crash(p.to, p.message)
	}
	return plan.NoFault
}

func (x *execution) crash(c *consumer, at *message) {
	x.log(model.DeliveryEvent{Message: at.number, Worker: c.Env.Worker, What: model.WorkerCrashed})
	c.Kill()
}

// letAnotherArrive publishes one more message. A loop that commits what it has read, and not what it has handled, then passes it too
// early.
func letAnotherArrive(ctx context.Context, p place) plan.Fault {
	x := p.of
	slow := &fault{Step: plan.Step{Fault: plan.CrashOncePassed}, kind: x.suite.kinds[plan.CrashOncePassed], left: 1}
	key, partition := string(p.message.Key), p.partition()
	x.meanwhile(func() { x.publishNew(ctx, key, partition, slow) })
	return standUntilQuiet(ctx, p)
}

// letOthersOvertake holds a delivery while other consumers handle new messages, until they are done or wait for its locks.
func letOthersOvertake(ctx context.Context, p place) plan.Fault {
	x := p.of
	x.meanwhile(func() {
		x.publishNew(ctx, "other", p.fault.Partition)
		if x.partitions == 1 { // the broker deals its messages out in turn
			x.publishNew(ctx, "other", 0)
		}
	})
	p.stand(ctx, func(w *timeout.Stopwatch) bool {
		return w.Quiet > quietFor || slices.ContainsFunc(locked(x, x.running), func(c *consumer) bool { return c.call.WaitsForLock(ctx) })
	})
	return plan.NoFault
}

// meanwhile publishes beside a parked delivery, because a seed may wait for that delivery's locks. The plan goes on when both are done.
func (x *execution) meanwhile(publish func()) {
	x.count(&x.standing, 1)
	go func() {
		defer x.count(&x.standing, -1)
		publish()
	}()
}

// letAnotherTakeOver lets two consumers hold the same message. The first one goes on when the other has finished the message, has
// given it back, or waits for a lock of the server. Only a wait inside the process needs a timer.
func letAnotherTakeOver(ctx context.Context, p place) plan.Fault {
	x, m := p.of, p.message
	applied := locked(x, func() int { return len(m.applied) })
	endSession(ctx, p)
	x.startAnother(ctx)
	var other *consumer
	repeatAt := commitsWithin
	p.stand(ctx, func(w *timeout.Stopwatch) bool {
		if other == nil {
			other, w.Quiet = p.successor(), 0
			switch { // the client of the first consumer may have got the message back
			case other != nil || w.Total < repeatAt:
			case x.suite.Loop.Acks:
				repeatAt *= 2 // each time costs the message a delivery
				x.redeliver(ctx)
			default:
				repeatAt += commitsWithin
				x.check("end the session again", p.to.client.Expire(ctx))
			}
			return w.Total > joinsWithin
		}
		isOver := locked(x, func() bool { return len(m.applied) > applied || m.isBefore(x.committed) || len(m.workers) > p.number+1 })
		return isOver || other.IsDead() || other.call.WaitsForLock(ctx) || w.Quiet > x.group.Patience
	})
	if other == nil {
		return p.missed()
	}
	return plan.NoFault
}

// successor returns another consumer that has got a message; nil: there is none yet.
func (p place) successor() *consumer {
	for _, c := range locked(p.of, p.of.running) {
		if c != p.to && c.client.Received() != "" {
			return c
		}
	}
	return nil
}

// restartsWithin is far above what a server needs for its recovery.
const restartsWithin = 2 * time.Minute

// crashServer kills the loop's database and starts it again. Requests wait at the gate meanwhile.
func crashServer(ctx context.Context, p place) plan.Fault {
	x, server := p.of, p.of.suite.Server
	x.server.Lock()
	defer x.server.Unlock()
	if server.Kill == nil || p.to.IsDead() {
		return p.missed()
	}
	crash := p.event(model.ServerCrashed, "")
	crash.At = time.Since(x.started)
	if !x.keepsData {
		ctx = context.WithoutCancel(ctx) // other tests need the server
		data, err := x.lane.data.Across(ctx, func() error {
			err := timeout.Run(ctx, restartsWithin, server.Kill)
			if errors.Is(err, errors.ErrUnsupported) {
				return err
			}
			return errors.Join(err, timeout.Run(ctx, restartsWithin, server.Restart))
		})
		if errors.Is(err, errors.ErrUnsupported) {
			x.suite.gaps.cannotTry(p.fault, "another test uses the server")
			return p.missed()
		}
		x.check("crash the server", err)
		x.mu.Lock()
		x.afterCrash = max(x.afterCrash, data)
		x.mu.Unlock()
	}
	x.log(crash)
	for _, c := range locked(x, x.running) {
		c.Proxy.Disconnect()
	}
	return plan.NoFault
}
