package playscenes

import (
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Outcome is a plan with its judged log.
type Outcome struct {
	Scene  Scene
	Log    *deliverylog.Log
	Misuse error // of the kit by the code under test
	Report checker.Report
	// IsWaiting says that the plan has come to a long wait, and has no log yet; see [OnWait].
	IsWaiting bool
	// IsDropped says that such a plan does not go on.
	IsDropped bool
	// MayBeDisturbed says that a run in the background may have shared a variable or a lock with other plans.
	MayBeDisturbed bool
	// Doubtful says that the plan may have passed only because the machine was slow.
	Doubtful bool
	// Missed says that the log does not show what the scene's title says.
	Missed bool
	// Unfired says that the scene's fault has not happened either.
	Unfired bool
	// RuledOut says why this code cannot have the scene; empty: the run shows no reason.
	RuledOut string
	// ByNumber is the plan without the names of requests that the code has not sent; nil: it has none.
	ByNumber *plan.Plan
	// MissedRequest says that a step holds or breaks a request, and has not met one with the name that it has for it.
	MissedRequest bool
	// Shortcuts are those that the run has taken.
	Shortcuts Shortcuts
	// Forgot says that a late duplicate went the way of a new message, although the watches show no second effect.
	Forgot bool
	// Unmoved tells of times that the code has read, and that ageing does not move; empty: there are none.
	Unmoved string
	Crash   observe.AfterCrash
	JobWait JobWait
	// OfProcesses says that the workers were real processes.
	OfProcesses bool
	// HasAdapter says that a few lines of the test plug the code in, as for a wrapper or a middleware.
	HasAdapter bool

	excused          bool // its report says why a violation does not count
	isUnconfirmed    bool // a lost or doubled effect did not recur, maybe because it needs an order that only the search can force
	runsAlone        int  // how many runs alone it took to fail again; 0: it did not
	hasAskedForLines bool // see [callsite.Record]
	isFaithful       bool // see [Outcome.MarkFaithful]
	began, ended     time.Time
	hiddenVerdict    string // see [Series.hideIfKnown]
	sent             callsite.Requests
}

// Quote adds the user's code to the reasons, now and whenever the outcome is judged again.
func (o *Outcome) Quote(sent callsite.Requests) {
	o.sent = sent
	for i := range o.Report.Reasons {
		sent.Quote(&o.Report.Reasons[i])
	}
}

// IsProof reports whether the log shows a violation that no further waiting could undo. Any other violation is a timeout.
func (o *Outcome) IsProof() bool {
	return o.Violated() && o.Log.CanProve(o.Report.Reasons[0].Invariant)
}

// HasWaited reports whether the plan has a violation, and took the recovery time for it.
func (o *Outcome) HasWaited() bool {
	return o.Violated() && slices.ContainsFunc([]deliverylog.Step{deliverylog.LoopStalled, deliverylog.PublishedOnAndOn, deliverylog.JobOverdue, deliverylog.Unacknowledged}, o.Log.Has)
}

// isSlow reports whether a failed plan has waited for a stuck message or for a long lease.
func (o *Outcome) isSlow() bool { return o.HasWaited() || o.ended.Sub(o.began) > 2*longPlan }

// clone returns an outcome that can be judged with further facts.
func (o *Outcome) clone() *Outcome {
	c, l := *o, *o.Log
	l.Events = slices.Clone(l.Events)
	c.Log = &l
	return &c
}

// isLeftOut reports whether [Player.Play] has not run the plan to its end.
func (o *Outcome) isLeftOut() bool { return o.Log == nil && !o.Violated() }

// AddFact appends a fact about the whole run to the log of a violation, and judges it again.
func (o *Outcome) AddFact(what deliverylog.Step, detail string) *Outcome {
	if o.Violated() {
		o.judgeWith(what, detail)
	}
	return o
}

func (o *Outcome) judgeWith(what deliverylog.Step, detail string) {
	AppendFact(o.Log, what, detail)
	output := o.Report.Output
	o.judge()
	o.Report.Output = output
}

// AppendFact appends a fact about the whole run to a log, unless that is empty.
func AppendFact(l *deliverylog.Log, what deliverylog.Step, detail string) {
	if len(l.Events) == 0 {
		return
	}
	fact := deliverylog.Event{At: l.Events[len(l.Events)-1].At, What: what, Detail: secrets.Hide(detail)}
	if first := l.Events[0]; !l.OfLoop() && !l.OfRelay() { // each event of a handler belongs to a delivery
		fact.Message = first.Message
		fact.Delivery = first.Delivery
		fact.Worker = first.Worker
	}
	l.Events = append(l.Events, fact)
}

func (o *Outcome) violationSentence() string { return o.Report.Reasons[0].Sentence }

// Judge judges the log of a plan that has just ended. If the log does not show the scene's situation, it gets actualTitle.
func Judge(scene Scene, l *deliverylog.Log, began time.Time, missed bool, actualTitle string) *Outcome {
	if !missed {
		missed = !scene.IsShownBy(l)
	}
	switch {
	case scene.Narrower != nil && scene.Narrower.IsShownBy(l):
		l.Scene = scene.Narrower.Title
		missed = false
	case missed && !scene.Random:
		l.Scene = actualTitle
	}
	o := &Outcome{Scene: scene, Log: l, Missed: missed, began: began, ended: time.Now()}
	o.Unfired = !scene.Showing(scene.fault...).IsShownBy(l)
	o.RuledOut = scene.reasonIn(l)
	o.judge()
	if scene.Beyond != "" {
		o.AddFact(deliverylog.BeyondDeclared, scene.Beyond)
	}
	if scene.MayBlock {
		o.AddFact(deliverylog.ManyRefusals, "")
	}
	return o
}

func (o *Outcome) passed() bool { return o.Report.Verdict == checker.Pass }

// Violated reports whether the outcome is wrong.
func (o *Outcome) Violated() bool { return o.Report.Verdict == checker.Violated }
