package handlertest

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

const (
	// While one delivery stands still, another one may wait for its lock. The kit goes on after this time. On a busy machine an
	// undisturbed delivery can take 100 ms, and the kit would miss what it does.
	blockedAfter = 250 * time.Millisecond

	// hangsAfter is far longer than a delivery waits for anything but a lease, which comes on top.
	hangsAfter = 10 * time.Second
	// graceAfterEnd is for a handler whose context has ended.
	graceAfterEnd = 5 * time.Second
)

// wait returns when a delivery has returned, stands still, has crashed, or waits for a delivery that stands still.
func (x *execution) wait(ctx context.Context, d *delivery) {
	tick := time.NewTicker(timeout.CheckEvery)
	defer tick.Stop()
	waited := timeout.NewStopwatch()
	defer func() { x.lostTime += waited.Lost }()
	stands := d.stands
	if d.wentOn {
		stands = nil // it stands still only once
	}
	for {
		select {
		case <-stands:
			return
		case <-d.consumer.alive.Done():
			x.consumers[d.worker-1], x.running[d.worker-1] = nil, nil
			return
		case <-d.returned:
			x.running[d.worker-1] = nil
			if d.consumer.isGone() { // the handler may return because of the crash
				x.consumers[d.worker-1] = nil
			}
			return
		case <-tick.C:
		}
		waited.Tick(time.Time{})
		switch {
		case x.anotherStands(d) && waited.Total > blockedAfter:
			return
		case waited.Total > hangsAfter+x.suite.patience(), ctx.Err() != nil:
			x.giveUp(d)
			return
		}
	}
}

func (x *execution) anotherStands(d *delivery) bool {
	for _, other := range x.running {
		if other != nil && other != d && other.standsStill() {
			return true
		}
	}
	return false
}

func (d *delivery) standsStill() bool {
	select {
	case <-d.stands:
		return !d.wentOn
	default:
		return false
	}
}

// letGo lets a delivery go on that stands still, or will do so soon, and waits until it has returned. The delivery may still
// be running after that, if it waits for another one that stands still.
func (x *execution) letGo(ctx context.Context, d *delivery) {
	for {
		if d.standsStill() {
			d.wentOn = true
			close(d.goOn)
		}
		if x.wait(ctx, d); !d.standsStill() {
			return
		}
	}
}

// giveUp ends the context of a delivery that does not return. If that does not help either, the handler hangs.
func (x *execution) giveUp(d *delivery) {
	d.gaveUp = true
	d.cancel()
	select {
	case <-d.returned:
	case <-time.After(graceAfterEnd):
		x.log(d, model.DeliveryIsStuck, "")
		d.consumer.crash()
		x.consumers[d.worker-1], x.hangs = nil, true
	}
	x.running[d.worker-1] = nil
}
