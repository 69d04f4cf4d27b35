package playscenes

import "github.com/effectonce/effectonce/checker"

// The judge decides what one log means, and [Series.confirm] what several runs mean. No other file below delivery writes a verdict.

// judge takes the verdict from the log alone. A scene whose violation the log excuses has proved nothing.
func (o *Outcome) judge() {
	o.Report = checker.JudgeDeliveries(o.Log)
	o.Report.Plan = o.Scene.Plan.Print()
	for i := range o.Report.Withdrawn {
		o.Report.Withdrawn[i].Plan = o.Report.Plan
	}
	if o.excused = o.passed() && len(o.Report.Gaps)+len(o.Report.Doubts) > 0; o.excused {
		o.Missed, o.Report.Effects = true, checker.Effects{}
	}
}

// inconclusive takes the verdict back, for a reason that names the way out.
func (o *Outcome) inconclusive(limit string) *Outcome {
	o.Report.KeepEvidence(&o.Report)
	o.Report.Verdict, o.Report.Limit, o.Report.Reasons, o.Report.History = checker.Inconclusive, limit, nil, ""
	return o
}

// MarkDoubtful is for a run without a violation that a slow machine has spoiled. Further runs decide about its plan.
func (o *Outcome) MarkDoubtful() {
	if !o.Violated() {
		o.Doubtful, o.Report.Verdict, o.Report.Limit = true, checker.Pass, ""
	}
}

// ForbidPass makes a pass inconclusive. A violation stands.
func ForbidPass(r *checker.Report, limit string) {
	if r.Verdict == checker.Pass {
		r.Verdict, r.Limit = checker.Inconclusive, limit
	}
}
