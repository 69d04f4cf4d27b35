package playscenes

import (
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
)

// The judge decides what one log means, and [Series.confirm] what several runs mean. No other file below delivery writes a verdict.

// judge takes the verdict from the log alone. A scene whose violation the log excuses has proved nothing.
func (o *Outcome) judge() {
	o.Report = judge.Deliveries(o.Log)
	o.Report.Plan = o.Scene.Plan.Print()
	o.Quote(o.sent)
	for i := range o.Report.Withdrawn {
		o.Report.Withdrawn[i].Plan = o.Report.Plan
	}
	o.excused = o.passed() && len(o.Report.Gaps)+len(o.Report.Doubts) > 0
	if o.excused {
		o.Missed = true
		o.Report.Effects = checker.Effects{}
	}
}

// inconclusive takes the verdict back, for a reason that names the way out.
func (o *Outcome) inconclusive(limit string) *Outcome {
	o.Report.KeepEvidence(&o.Report)
	o.Report.Verdict = checker.Inconclusive
	o.Report.Limit = limit
	o.Report.Reasons = nil
	o.Report.History = ""
	return o
}

// LeaveUnconfirmed is for a timeout whose confirmation the player has left out.
func (o *Outcome) LeaveUnconfirmed(why string) *Outcome {
	return o.inconclusive(o.violationSentence() + " " + why)
}

// hide lets the run go on past a violation that its table has already. The plan counts for nothing.
func (o *Outcome) hide(verdict string) {
	o.Report = checker.Report{Verdict: checker.Pass, Plan: o.Report.Plan}
	o.hiddenVerdict = verdict
	o.Missed = false
}

// MarkDoubtful is for a run without a violation that a slow machine has spoiled. Further runs decide about its plan.
func (o *Outcome) MarkDoubtful() {
	if !o.Violated() {
		o.Doubtful = true
		o.Report.Verdict = checker.Pass
		o.Report.Limit = ""
	}
}

// ForbidPass makes a pass inconclusive. A violation stands.
func ForbidPass(r *checker.Report, limit string) {
	if r.Verdict == checker.Pass {
		r.Verdict, r.Limit = checker.Inconclusive, limit
	}
}
