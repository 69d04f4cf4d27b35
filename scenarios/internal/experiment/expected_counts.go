package experiment

import (
	"fmt"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// expected is what a plan predicts for a correct store.
type expected struct {
	deliveries, acksLost, crashes int
	processed, duplicated, lost   int
}

// expectedCounts follows the deliveries of each message in the plan. It uses only the semantics, and nothing of the run.
func expectedCounts(p *plan.Plan) expected {
	faults := map[plan.DeliveryID]map[plan.Fault]bool{}
	for _, s := range p.Steps {
		at := plan.DeliveryID{Key: s.Key, Delivery: s.Delivery}
		if faults[at] == nil {
			faults[at] = map[plan.Fault]bool{}
		}
		faults[at][s.Fault] = true
	}
	var e expected
	for k, mode := range p.Chaos.EffectModes {
		effects := 0
		for n, acknowledged := 1, false; !acknowledged; n++ {
			of := faults[plan.DeliveryID{Key: k + 1, Delivery: n}]
			e.deliveries++
			switch {
			case of[plan.Crash]:
				e.crashes++
			case mode.HasStore():
				effects = 1
			default:
				effects++
			}
			if sent := mode == plan.AtMostOnce || !of[plan.Crash]; sent {
				if acknowledged = !of[plan.AckLost]; !acknowledged {
					e.acksLost++
				}
			}
		}
		e.processed += effects
		e.duplicated += max(effects-1, 0)
		if effects == 0 {
			e.lost++
		}
	}
	return e
}

// check compares the counts with the plan's prediction, the plan with its rates, and the run with the checker's verdict.
func (r *Row) check(s rowSettings, ran *run.Result, j *stores.Judgement, judge *stores.Judge) {
	wrong := func(format string, a ...any) { r.Wrong = append(r.Wrong, fmt.Sprintf(format, a...)) }
	if j.Verdict != checker.Pass {
		report := judge.Report(ran.History, *j)
		wrong("%s", report.Explain())
	}
	if ran.Chaos.Outstanding > 0 {
		wrong("%d deliveries were still due after the plan's rounds", ran.Chaos.Outstanding)
	}
	e := expectedCounts(r.plan)
	r.Deliveries, r.AcksLost, r.Crashes = e.deliveries, e.acksLost, e.crashes
	extra, processed := 0, 0 // as the checker counts them
	for _, effects := range j.ByKey {
		if extra += effects.Extra; effects.Once+effects.More > 0 {
			processed++
		}
	}
	for _, c := range []struct {
		name      string
		got, want int
	}{
		{"processed", r.Processed, e.processed},
		{"duplicated", r.Duplicated, e.duplicated},
		{"lost", r.Lost, e.lost},
		{"the balance", int(r.Balance), e.processed},
		{"the number of lost acknowledgements", ran.Chaos.Fired[plan.AckLost], e.acksLost},
		{"the number of crashes", ran.Chaos.Fired[plan.Crash], e.crashes},
		{"the checker's count of duplicates", extra, e.duplicated},
		{"the checker's count of lost messages", len(r.plan.Keys) - processed, e.lost},
	} {
		if c.got != c.want {
			wrong("%s is %d, but the plan predicts %d", c.name, c.got, c.want)
		}
	}
	r.checkRates(s, len(r.plan.Keys), wrong)
}

// checkRates reports rates in the plan that chance does not explain.
func (r *Row) checkRates(s rowSettings, messages int, wrong func(string, ...any)) {
	switch {
	case s.mode == plan.AtMostOnce && s.ackLoss == 0: // no acknowledgement can be lost
	case s.table == independent:
		r.AcksRange = rangeUntil(messages, s.ackLoss)
	default:
		r.AcksRange = rangeOf(messages, s.ackLoss)
	}
	acks := messages + r.AcksLost // one acknowledgement of each message arrives
	r.CrashRange = rangeUntil(acks, rateOfCrashes)
	if s.mode == plan.AtMostOnce { // deliveries that crash are acknowledged, too
		r.CrashRange = rangeOf(acks, rateOfCrashes)
	}
	for _, c := range []struct {
		name    string
		n       int
		allowed [2]int
	}{{"lost acknowledgements", r.AcksLost, r.AcksRange}, {"crashes", r.Crashes, r.CrashRange}} {
		if c.n < c.allowed[0] || c.n > c.allowed[1] {
			wrong("the plan has %d %s, but chance allows only %d to %d (5 sigma)", c.n, c.name, c.allowed[0], c.allowed[1])
		}
	}
}
