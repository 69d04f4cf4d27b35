package playscenes

import (
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/output/secrets"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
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
	// Unfired says that not even its fault has happened.
	Unfired bool
	// RuledOut says why this code cannot have the scene; empty: the run shows no reason.
	RuledOut string
	// ByNumber is the plan without the names of requests that the code has not sent; nil: it has none.
	ByNumber *plan.Plan
	// Shortcuts are those that the run has taken.
	Shortcuts Shortcuts
	// Forgot says that a late duplicate went the way of a new message, although the watches show no second effect.
	Forgot bool
	// Unmoved tells of times that the code has read, and that ageing does not move; empty: there are none.
	Unmoved string
	Crash   observe.AfterCrash

	excused       bool // its report says why a violation does not count
	isUnconfirmed bool // a lost or doubled effect did not recur, maybe because it needs an order that only the search can force
	alone         int  // how many runs alone it took to fail again; 0: it did not
	began, ended  time.Time
}

// IsProof reports whether the log shows a violation that no further waiting could undo. Other violations rest on a wait.
func (o *Outcome) IsProof() bool {
	return o.Violated() && o.Log.CanProve(o.Report.Reasons[0].Invariant)
}

// HasWaited reports whether the plan has a violation, and took the recovery time for it.
func (o *Outcome) HasWaited() bool {
	return o.Violated() && (o.Log.Has(model.LoopStalled) || o.Log.Has(model.JobOverdue))
}

// isLeftOut reports whether [Player.Play] has not run the plan to its end.
func (o *Outcome) isLeftOut() bool { return o.Log == nil && !o.Violated() }

// AddFact appends a fact about the whole run to the log of a violation, and judges it again.
func (o *Outcome) AddFact(what model.DeliveryStep, detail string) *Outcome {
	if o.Violated() {
		o.judgeWith(what, detail)
	}
	return o
}

func (o *Outcome) judgeWith(what model.DeliveryStep, detail string) {
	AppendFact(o.Log, what, detail)
	output := o.Report.Output
	o.judge()
	o.Report.Output = output
}

// AppendFact appends a fact about the whole run to a log, unless that is empty.
func AppendFact(l *model.DeliveryLog, what model.DeliveryStep, detail string) {
	if len(l.Events) == 0 {
		return
	}
	fact := model.DeliveryEvent{At: l.Events[len(l.Events)-1].At, What: what, Detail: secrets.Hide(detail)}
	if first := l.Events[0]; !l.OfLoop() && !l.OfRelay() { // each event of a handler belongs to a delivery
		fact.Message, fact.Delivery, fact.Worker = first.Message, first.Delivery, first.Worker
	}
	l.Events = append(l.Events, fact)
}

// seen tells the violation in one sentence.
func (o *Outcome) seen() string { return o.Report.Reasons[0].Sentence }

// Judge judges the log of a plan that has just ended. If the log lacks what the scene's title says, a failure begins with instead.
func Judge(one Scene, l *model.DeliveryLog, began time.Time, missed bool, instead string) *Outcome {
	switch missed = missed || !one.IsShownBy(l); {
	case one.Sharper != nil && one.Sharper.IsShownBy(l):
		l.Scene, missed = one.Sharper.Title, false
	case missed && !one.Random:
		l.Scene = instead
	}
	o := &Outcome{Scene: one, Log: l, Missed: missed, began: began, ended: time.Now()}
	o.Unfired, o.RuledOut = !one.Showing(one.fault...).IsShownBy(l), one.reasonIn(l)
	o.judge()
	if one.Beyond != "" {
		o.AddFact(model.BeyondDeclared, one.Beyond)
	}
	return o
}

// AsLogged completes "When …" for a plan that did not go as its title says.
const AsLogged = "the steps below happened"

func (o *Outcome) passed() bool { return o.Report.Verdict == checker.Pass }

// Violated reports whether the outcome is wrong.
func (o *Outcome) Violated() bool { return o.Report.Verdict == checker.Violated }
