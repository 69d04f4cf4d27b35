package intime

import (
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// Deliveries is one run of a handler or a loop. The judge allows a second effect after the end of a lease. So such a run is late
// if a lease has ended that the plan wanted to hold.
type Deliveries struct {
	Log  *deliverylog.Log
	Took time.Duration

	Paused    time.Duration // by the plan
	Blocked   time.Duration // in which a worker seemed to wait for another one
	Unplanned time.Duration // what neither these nor the code's usual work explain; 0: the code may wait for any time
}

// OutlastLease reports whether the judge would count a repeated effect if the run had been faster.
func (d Deliveries) OutlastLease() bool {
	lease := d.Log.Lease
	if d.Paused > lease { // the plan wants one lease to end, but a second one may have ended, too
		return d.Unplanned > lease*3/4 && judge.ExcusedByDelay(d.Log, d.Unplanned)
	}
	if d.Paused > 0 && d.secondBeganWithin(lease*9/10) {
		return false // the rest of the lease is short after a pause, so the plan asks for no more
	}
	wantsLease := d.Paused+d.Blocked <= lease*3/4
	return wantsLease && judge.ExcusedByDelay(d.Log, d.Took)
}

func (d Deliveries) secondBeganWithin(limit time.Duration) bool {
	var began []time.Duration
	for _, e := range d.Log.Events {
		if e.What == deliverylog.Delivered {
			began = append(began, e.At)
		}
	}
	return len(began) > 1 && began[1]-began[0] < limit
}

// SlowDelivery is longer than a delivery takes that only talks to its servers.
const SlowDelivery = 50 * time.Millisecond

// RefusesSlowly reports whether the handler took long for its last error. It may have a deadline that a busy machine misses.
func RefusesSlowly(l *deliverylog.Log) bool {
	var refused *deliverylog.Event
	for _, e := range slices.Backward(l.Events) {
		if refused == nil && e.What == deliverylog.HandlerError {
			refused = &e
		}
		if refused == nil || e.What != deliverylog.Delivered {
			continue
		}
		if e.Message == refused.Message && e.Delivery == refused.Delivery {
			return refused.At-e.At >= SlowDelivery
		}
	}
	return false
}
