package looptest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/envelope"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/scene"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
)

// conclude notes the effects of the loop's transactions, and where each message without an effect lies in the end.
func (x *execution) conclude(ctx context.Context, effects map[string][]int) error {
	committed, err := x.broker.Committed(ctx)
	if err != nil {
		return err
	}
	elsewhere, err := x.broker.Elsewhere(ctx)
	if err != nil {
		return err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if !x.suite.isKnown { // this is the first scene, in which nothing fails
		x.suite.outputs = envelope.OutputsIn(elsewhere, x.forms)
	}
	for _, m := range x.messages {
		x.events = append(x.events, playscenes.CommittedEvents(x.events, m.number, effects[m.id], time.Since(x.started).Truncate(time.Microsecond))...)
		x.noteOtherTopics(m, m.isWithout(effects) && m.isBefore(committed), elsewhere)
		if !m.isWithout(effects) {
			continue
		}
		for _, at := range m.copies {
			e := model.DeliveryEvent{Message: m.number, What: model.EndsPassed, Partition: at.partition, Offset: at.offset}
			if times := committed[at.partition].GivenUp[at.offset]; times > 0 {
				e.What, e.Detail = model.EndsDropped, fmt.Sprintf("%d deliveries", times)
			} else if !committed[at.partition].Has(at.offset) {
				e.What = model.EndsWaiting
			}
			x.add(e)
		}
	}
	for fact, is := range map[model.DeliveryStep]bool{
		model.NeverCommits: !x.suite.commits.Load() && !x.hasCome(committed), model.MayRepeat: x.suite.config.MayRepeat,
		model.KeepsOrder: x.suite.config.KeepsOrder, model.AcksMessages: x.suite.Loop.Acks,
	} {
		if is {
			x.add(model.DeliveryEvent{What: fact})
		}
	}
	x.noteRequests()
	return nil
}

// hasCome reports whether the group has committed anything. A commit in a transaction passes no hook.
func (x *execution) hasCome(committed []adapters.Progress) bool {
	return slices.ContainsFunc(committed, func(p adapters.Progress) bool { return p.Next > x.begin || len(p.Single) > 0 })
}

// noteRequests inserts the broken requests at their own time. The caller holds x.mu.
func (x *execution) noteRequests() {
	for _, r := range x.requests {
		r.armed.Disarm()
		if s := r.armed.State(); s.Fired {
			r.fault.fired = true
			x.events = append(x.events, playscenes.BrokenRequest(s, r.by, x.started))
		}
	}
}

// finish returns the log of the plan, and notes which faults never happened.
func (x *execution) finish(s scene.Scene) *model.DeliveryLog {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, m := range x.messages {
		for _, f := range m.faults {
			x.suite.faults.Note(name(f), f.fired)
		}
	}
	return &model.DeliveryLog{
		Handler: x.suite.Name, Scene: s.Title, Advice: s.Advice(true), Seed: x.suite.config.Seed, Lease: x.suite.config.Lease, Events: playscenes.InOrder(x.events),
	}
}

// name tells faults apart for people.
func name(f *fault) string {
	if f.Point == plan.AfterCommit {
		return fmt.Sprintf("%s %s", f.Fault, f.Point)
	}
	return string(f.Fault)
}
