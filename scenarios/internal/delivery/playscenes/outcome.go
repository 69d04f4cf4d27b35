package playscenes

import (
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
)

// Outcome is a plan with its judged log.
type Outcome struct {
	Scene  Scene
	Log    *model.DeliveryLog
	Misuse error // of the kit by the code under test
	Report checker.Report
	// Doubtful says that the plan may have passed only because the machine was slow.
	Doubtful bool
	// Missed says that the log does not show what the scene's title says.
	Missed bool
	// Suspect says that the player took a shortcut, so a violation counts only if it happens again alone. One shortcut is to age
	// the data, maybe under a live worker.
	Suspect, Aged, AgedLive bool
	// ByRows says that a schedule took a shortcut of the search, such as restoring and ageing single rows.
	ByRows bool
	// CutShort says that the player has left out a pause which it could neither wait for nor age.
	CutShort bool
	// Forgot says that a late duplicate went the way of a new message, although the watches show no second effect.
	Forgot bool
	// Unmoved tells of times that the code has read, and that ageing does not move; empty: there are none.
	Unmoved string
	// Beside says that other plans may have run at the same time, in the same program or on the same data.
	Beside bool
	Crash  observe.AfterCrash

	excused       bool // its report says why a violation does not count
	isUnconfirmed bool // a lost or doubled effect did not recur, maybe because it needs an order that only the search can force
	alone         int  // how many runs alone it took to fail again; 0: it did not
	began, ended  time.Time
}

// IsProof reports whether the log shows a violation that no further waiting could undo. Other violations rest on a wait.
func (o *Outcome) IsProof() bool {
	if !o.Violated() {
		return false
	}
	switch l := o.Log; o.Report.Reasons[0].Invariant {
	case model.AtMostOneEffect, model.KeyOrderKept, model.NoPhantomEvent, model.EventIDKept:
		return true
	case model.NoLostEffect: // without an acknowledgement, a lost message looks like one that still waits
		return !l.OfRelay() && !l.Has(model.JobOverdue) && (!l.Has(model.NeverCommits) || l.Has(model.AcksMessages))
	case model.EveryCallReturns:
		return l.Has(model.LoopPanicked)
	}
	return false
}

// HasWaited reports whether the plan has a violation, and took the recovery time for it.
func (o *Outcome) HasWaited() bool {
	return o.Violated() && (o.Log.Has(model.LoopStalled) || o.Log.Has(model.JobOverdue))
}

// isLeftOut reports whether [Player.Play] has not run the plan to its end.
func (o *Outcome) isLeftOut() bool { return o.Log == nil && !o.Violated() }

// Inconclusive takes the verdict back, for a reason that names the way out.
func (o *Outcome) Inconclusive(limit string) *Outcome {
	o.Report.KeepEvidence(&o.Report)
	o.Report.Verdict, o.Report.Limit, o.Report.Reasons, o.Report.History = checker.Inconclusive, limit, nil, ""
	return o
}

// Partial takes a violation back, and leaves a doubt in its place.
func (o *Outcome) Partial(doubt string) *Outcome {
	seen := o.Report
	o.Report, o.Missed = checker.Report{Verdict: checker.Pass, Counts: o.Report.Counts, Plan: o.Report.Plan, Doubts: []string{doubt}}, true
	o.Report.KeepEvidence(&seen)
	return o
}

// seen tells the violation in one sentence.
func (o *Outcome) seen() string { return o.Report.Reasons[0].Sentence }

// ExcuseCrash looks again at a lost or doubled effect after a crash of the server. The code cannot tell a crash from the end of its
// connections, which is all that happens in the control run. If only the crash hurts and a confirmed write is gone, the server is
// to blame.
func (o *Outcome) ExcuseCrash(control func() (*Outcome, error)) error {
	if !o.IsProof() || !o.Log.Has(model.ServerCrashed) || o.Crash == observe.DataKept {
		return nil
	}
	if c, err := control(); err != nil || c.Violated() {
		return err
	}
	fact := o.Log.Events[len(o.Log.Events)-1]
	fact.What, fact.Detail, fact.Connection, fact.Transaction, fact.Writes = model.ServerLostData, "", 0, 0, ""
	switch o.Crash {
	case observe.DataUnseen:
		fact.What = model.ServerDataUnseen
	case observe.RowsLost:
		fact.Detail = "rows of a table"
	}
	o.Log.Events = append(o.Log.Events, fact)
	o.judge()
	return nil
}

// Judge judges the log of a plan that has just ended. If the log lacks what the scene's title says, a failure begins with instead.
func Judge(one Scene, l *model.DeliveryLog, began time.Time, missed bool, instead string) *Outcome {
	switch missed = missed || !one.IsShownBy(l); {
	case one.Sharper != nil && one.Sharper.IsShownBy(l):
		l.Scene, missed = one.Sharper.Title, false
	case missed && !one.Random:
		l.Scene = instead
	}
	o := &Outcome{Scene: one, Log: l, Missed: missed, began: began, ended: time.Now()}
	o.judge()
	return o
}

// judge takes the verdict from the log alone. A scene whose violation the log excuses has proved nothing.
func (o *Outcome) judge() {
	o.Report = checker.JudgeDeliveries(o.Log)
	o.Report.Plan = o.Scene.Plan.Print()
	for i := range o.Report.Withdrawn {
		o.Report.Withdrawn[i].Plan = o.Report.Plan
	}
	if o.Violated() && o.Scene.Beyond != "" && o.Report.Reasons[0].Invariant != model.AtMostOneEffect {
		o.Partial(o.seen() + " " + o.Scene.Beyond)
	}
	if o.excused = o.passed() && len(o.Report.Gaps)+len(o.Report.Doubts) > 0; o.excused {
		o.Missed, o.Report.Effects = true, checker.Effects{}
	}
}

// AsLogged completes "When …" for a plan that did not go as its title says.
const AsLogged = "the steps below happened"

func (o *Outcome) passed() bool { return o.Report.Verdict == checker.Pass }

// Violated reports whether the outcome is wrong.
func (o *Outcome) Violated() bool { return o.Report.Verdict == checker.Violated }
