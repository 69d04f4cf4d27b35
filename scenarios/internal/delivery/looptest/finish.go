package looptest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/intime"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// conclude completes the log, and judges it.
func (x *execution) conclude(scene playscenes.Scene) *playscenes.Outcome {
	s := x.suite
	happened := x.completeLog()
	l := x.Recorded(scene.Title, s.minLease())
	o := x.Judge(scene, l, !happened && !scene.NeedsOneFault, playscenes.TitleOf(l))
	if !happened {
		o.Unfired = true
	}
	o.Shortcuts &^= playscenes.Aged.If(x.stalledUnclaimed)       // the loop had stopped before
	timing := intime.Deliveries{Log: l, Took: x.Now() + l.Lease} // no plan asks a loop to outlast its lease
	mayHideRepeat := !o.Violated() && !s.Config.MayRepeat
	o.Doubtful = mayHideRepeat && timing.OutlastLease()
	return o
}

// completeLog logs how each message has ended, and reports whether all steps of the plan have happened.
func (x *execution) completeLog() (happened bool) {
	x.Mu.Lock()
	defer x.Mu.Unlock()
	s := x.suite
	if !s.isLearned {
		x.learnFromFirstPlan()
	}
	x.learnBrokerStops()
	happened = x.ageingErr == nil && !x.missedLimit
	for _, m := range x.messages {
		x.noteEnd(m)
		for _, f := range m.faults {
			if !s.noteFault(f) {
				happened = false
			}
			x.Aims = append(x.Aims, s.aimOf(f))
		}
	}
	x.noteFacts()
	return happened
}

// learnFromFirstPlan tells the suite what the loop does when nothing fails. The caller holds x.Mu.
func (x *execution) learnFromFirstPlan() {
	s := x.suite
	s.outputs = outputsIn(x.elsewhere, x.messages)
	s.timePerMessage = x.At(time.Now()) / time.Duration(len(x.messages))
	s.requests = x.requests
	s.buffersMessages = x.stalled
	s.serverErrors = x.serverErrors
	x.learnRequestNames()
	x.learnReadersOfCleanWork()
	x.Misuse = cmp.Or(x.Misuse, x.alwaysFails())
	s.effects = x.commonEffects()
	s.deliveriesPerAttempt = max(1, len(x.messages[0].workers))
	s.repeats = x.messages[len(x.Plan.Keys)-1].repeats
	s.writesWithoutID = map[string]int{}
	for request, n := range x.writesWithoutID {
		if n%len(x.messages) == 0 { // otherwise it comes from a job, which has a pace of its own
			s.writesWithoutID[request] = n / len(x.messages)
		}
	}
	if x.unnamedRequest != "" {
		s.UnmetIf(true, note.UnnamedRequest, "requests to the provider that name no message, such as "+x.unnamedRequest+`; put the id into an effect, and let Provider.Effect return "" for a login`)
	}
}

// commonEffects returns the names of the effects that all handled messages have had. The caller holds x.Mu.
func (x *execution) commonEffects() []string {
	s := x.suite
	planned := x.messages[:len(x.Plan.Keys)]
	// The first message may have an extra effect, such as a welcome mail. So the last two are compared.
	last := len(planned) - 1
	s.Names.Compare(planned[max(last-1, 0)].effects(), planned[last].effects())
	s.Names.Settle(nil, nil)
	var seen []string
	for _, m := range planned {
		seen = playscenes.AppendNew(seen, m.effects()...)
	}
	common := slices.Clone(seen)
	for _, m := range planned {
		common = slices.DeleteFunc(common, func(name string) bool { return m.hasEffect() && !slices.Contains(m.effects(), name) })
	}
	s.Occasional = observe.Without(seen, common)
	for _, name := range s.Occasional {
		s.NotChecked(fmt.Sprintf("a loss of the effect %q in a crash, because not each clean message had it", name))
	}
	if len(common) == 0 && s.watch != nil { // the write of the watched effect is the one place that each message has
		s.stopsAtEffects.Store(false)
	}
	s.SecondHasEffect = len(common) > 0
	return common
}

// noteEnd logs the effects of the loop's transactions, and where a message without an effect lies. The caller holds x.Mu.
func (x *execution) noteEnd(m *message) {
	for _, row := range m.stored {
		x.Add(deliverylog.Event{Message: m.number, Delivery: row.Delivery, Worker: m.workers[row.Delivery-1], What: deliverylog.CommittedEffect, Detail: row.Name})
	}
	if m.isHalf && m.defect == "" {
		x.Add(deliverylog.Event{Message: m.number, What: deliverylog.ResultHalf})
	}
	if m.result.What != "" && m.defect == "" {
		x.Add(deliverylog.Event{Message: m.number, What: m.result.What, Detail: m.result.Detail})
	}
	x.noteOtherTopics(m)
	if !m.isOpen() {
		return
	}
	for _, name := range x.suite.effects {
		x.Add(deliverylog.Event{Message: m.number, What: deliverylog.EffectExpected, Detail: name})
	}
	for _, at := range m.copies {
		e := deliverylog.Event{Message: m.number, What: deliverylog.EndsPassed, Partition: at.partition, Offset: at.offset}
		if times := x.reported[at.partition].GivenUp[at.offset]; times > 0 {
			e.What, e.Detail = deliverylog.EndsDropped, fmt.Sprintf("%d deliveries", times)
		} else if m.isRetried || !x.reported[at.partition].Has(at.offset) {
			e.What = deliverylog.EndsWaiting
		}
		x.Add(e)
	}
}

// noteFacts logs what a judge has to know of the test. The caller holds x.Mu.
func (x *execution) noteFacts() {
	s := x.suite
	hasCommitted := slices.ContainsFunc(x.reported, func(p adapters.Progress) bool { return p.Next > x.firstOffset || len(p.Single) > 0 })
	facts := map[deliverylog.Step]bool{
		deliverylog.NeverCommits: !s.commits.Load() && !hasCommitted,
		deliverylog.AcksMessages: s.Loop.Acks,
		deliverylog.RenewsClaims: s.Config.RenewsClaims,
		deliverylog.MaySkip:      s.skipsPoison,
		deliverylog.MayRepeat:    s.Config.MayRepeat,
		deliverylog.KeepsOrder:   s.Config.KeepsOrder,
		deliverylog.StopsCleanly: s.Config.Loop.StopsCleanly,
	}
	for _, fact := range slices.Sorted(maps.Keys(facts)) {
		if facts[fact] {
			x.Add(deliverylog.Event{What: fact})
		}
	}
	x.Add(s.Loop.Words.Event())
}
