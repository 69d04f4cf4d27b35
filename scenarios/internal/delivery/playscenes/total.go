package playscenes

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Begin starts to count.
func (s *Series) Begin() {
	s.plans = map[string]bool{}
	s.tally = tally{hidden: map[string]string{}, repeats: map[model.Cause]int{}, aside: map[model.Cause]deadLetters{}}
	s.ruledOut, s.unfired = map[string]string{}, nil
	s.neverFired = map[string]bool{}
	s.report = checker.Report{
		Schema: checker.Schema, Store: s.Name, Scenario: string(s.Tier), Seed: s.Config.Seed, Verdict: checker.Pass, Reached: map[string]int{},
		RandomPlans: map[string]int{},
	}
}

// beginAgain forgets the plans so far, apart from the violations that nothing has explained.
func (s *Series) beginAgain() {
	observed := s.report.Observed
	s.Begin()
	s.furtherViolations = nil
	s.removeFindings(func(f finding) bool { return f.postponed != nil }) // their plans run again
	s.excused = nil
	s.waiting = nil
	s.droppedPlans = 0
	s.passedEarly = nil
	s.hasSearched = false
	s.hasDrawn = false
	s.searchTime, s.doubtful = 0, 0
	s.report.Observed = observed
	s.report.Doubts = slices.Clone(s.flaky.Doubts)
	s.report.Notes = slices.Clone(s.flaky.Notes)
	s.report.KeepEvidence(&s.flaky)
}

// WaitsFor tells how long one plan may wait, and for what. It says why nothing seems to happen if that is long.
func (s *Series) WaitsFor(d time.Duration, why string) {
	s.longestWait, s.waitReason = d, why
	if s.Config.Progress != nil && d >= longPlan {
		s.Config.Progress(fmt.Sprintf("%s: this test takes about %v, because it waits until %s", s.Name, 8*d, why))
	}
}

// Inconclusive is the report of a test that cannot go on.
func (s *Series) Inconclusive(limit string) checker.Report {
	r := s.report
	ForbidPass(&r, limit)
	return r
}

// longPlan is the wait in one plan from which the scenes take minutes.
const longPlan = 5 * time.Second

// Add counts what a plan has shown.
func (s *Series) Add(o *Outcome) {
	isNewRandomPlan := o.Scene.Random && !s.plans[o.Report.Plan]
	if isNewRandomPlan && !o.Doubtful {
		s.report.RandomPlans[string(plan.Concurrent)]++
	}
	if o.isFaithful && o.Scene.Random && o.passed() { // no report lists it, so a run that goes on would wait for it again
		s.passedEarly = append(s.passedEarly, o.Scene.Title)
	}
	s.plans[o.Report.Plan] = true
	s.report.Counts.Plans += o.Report.Counts.Plans
	s.report.Counts.Distinct = len(s.plans)
	s.count(o)
	if o.Report.Verdict == checker.Inconclusive {
		ForbidPass(&s.report, o.Report.Limit) // another plan may still find a violation
	}
	if o.Doubtful && o.Scene.Random {
		s.doubtful++
	}
	s.recordScene(o)
}

// AppendNew appends the texts that a list lacks.
func AppendNew(list []string, texts ...string) []string { return wording.AppendNew(list, texts...) }

// doubt makes a pass partial.
func (s *Series) doubt(kind note.Kind, why string) {
	note.Doubt(&s.report, kind, why)
}

// withdraw makes a pass partial because of a violation that the kit could not confirm.
func (s *Series) withdraw(o *Outcome, kind note.Kind, why string) {
	if s.isGoingOn { // the test has failed anyway
		s.giveUpOn(o)
		return
	}
	doubt := o.violationSentence() + " " + why
	s.doubtsOfOneRow = append(s.doubtsOfOneRow, doubt)
	s.doubt(kind, doubt)
	s.report.KeepEvidence(&o.Report)
	if o.Shortcuts.Has(SkippedTimers) { // [Series.controlStall] may still find that the kit has caused it
		s.postpone(o)
		return
	}
	s.giveUpOn(o)
	note.Doubt(&s.flaky, kind, doubt)
	s.flaky.KeepEvidence(&o.Report)
}

// scope is what a complete pass needs, whatever the settings leave out.
func (s *Series) scope() *checker.Scope {
	scope := &checker.Scope{InProcess: s.InProcess}
	scenes := slices.Concat(s.Player.Scenes()...)
	s.tally.addScenes(scenes...)
	for _, scene := range playable(scenes) {
		scope.HandWritten = AppendNew(scope.HandWritten, scene.Title)
		if scene.Demanded {
			s.demanded = AppendNew(s.demanded, scene.Title)
		}
	}
	return scope
}

// count adds the messages and faults of a plan or a schedule. A fault that a retry hid does not count.
func (s *Series) count(o *Outcome) {
	counts := o.Report.Counts
	counts.Plans, counts.Distinct = 0, 0
	for _, e := range o.Log.Events {
		switch {
		case e.Message == 0:
		case e.What == deliverylog.Retried:
			counts.Faults--
		case e.What.IsFault():
			counts.Faults++
		}
	}
	s.report.Counts.Add(counts)
	s.report.Effects.Add(o.Report.Effects)
	KeepAccepted(&s.report, &o.Report)
	s.tally.count(o)
	s.keepDoubts(o)
}

// keepDoubts adds what a run has left open.
func (s *Series) keepDoubts(o *Outcome) {
	if !o.Violated() {
		s.report.KeepEvidence(&o.Report)
		s.giveUpOnWithdrawn(&o.Report)
	}
	if len(o.Report.Withdrawn) > 0 {
		s.doubtsOfOneRow = AppendNew(s.doubtsOfOneRow, o.Report.Doubts...)
	}
	s.report.Gaps = AppendNew(s.report.Gaps, o.Report.Gaps...)
	for _, doubt := range o.Report.Doubts {
		note.Doubt(&s.report, note.KindOf(&o.Report, doubt), doubt)
	}
}

// keepSettled keeps the steps of a violation that a shortcut has caused.
func (s *Series) keepSettled(o *Outcome) {
	var seen checker.Report
	seen.KeepEvidence(&o.Report)
	for i := range seen.Withdrawn {
		seen.Withdrawn[i].IsSettled = true
	}
	s.report.KeepEvidence(&seen)
}

// keepWithdrawn is for a rerun that does not count as a plan. A violation in it must not vanish.
func (s *Series) keepWithdrawn(o *Outcome) {
	if len(o.Report.Withdrawn) > 0 {
		s.keepDoubts(o)
	}
}

func (s *Series) pass() checker.Report {
	r := s.report
	if r.Search != nil && search.Gap(r.Search) != "" {
		r.Gaps = append(r.Gaps, search.Gap(r.Search))
	}
	s.listMissed(&r)
	if s.skippedRandom {
		r.Gaps = append(r.Gaps, fmt.Sprintf("no random plans ran, because they would wait until %s; set Plans or Duration to run some", s.waitReason))
	}
	if s.droppedPlans > 0 {
		r.Gaps = append(r.Gaps, fmt.Sprintf("%d random plans that would wait for a lease in real time; set Plans or Duration to run such plans", s.droppedPlans))
	}
	if s.doubtful > 0 {
		r.Gaps = append(r.Gaps, fmt.Sprintf("%d random plans in their planned order: they took longer than the lease, so a second effect in them proves nothing", s.doubtful))
	}
	if s.Config.Shard.Of > 0 {
		for text := range s.plans {
			r.PlanHashes = append(r.PlanHashes, plan.HashText(0, text))
		}
	}
	return r
}

// Failure is the report of a failed plan; nil: none failed.
func (s *Series) Failure(o *Outcome) checker.Report {
	if o == nil {
		return checker.Report{}
	}
	r := o.Report
	r.Counts.Plans = s.report.Counts.Plans
	r.Counts.Distinct = len(s.plans)
	r.Kept = o.Scene.KeptIn
	if o.Violated() && o.Shortcuts.Has(SkippedTimers) && s.Config.Plan == "" {
		r.Reasons = slices.Clone(r.Reasons)
		r.Reasons[0].Shows = strings.TrimSpace(fmt.Sprintf("%s The kit aged the lease, and held the worker for up to %s in real time. "+
			"It cannot see a longer timeout: if your handler has one, raise RecoversWithin.",
			r.Reasons[0].Shows, observe.Short(s.Config.RecoveryWithoutLease())))
	}
	if why := o.whyNoLines(); o.Violated() && why != "" {
		r.Reasons = slices.Clone(r.Reasons)
		r.Reasons[0].Shows = strings.TrimSpace(r.Reasons[0].Shows + " " + why)
	}
	return r
}

const (
	linesAreHidden = "No request has a line of your code. The kit sees lines only on the clients that it opens, so a pool from a DSN hides them."
	onlyAdapter    = "The kit has no line to show: it sees no request, and in your module only the test's adapter leads to the work."
)

// whyNoLines is empty unless the kit has asked for the callers of the requests, and got none. It never sees those of a process.
func (o *Outcome) whyNoLines() string {
	if !o.hasAskedForLines || o.OfProcesses {
		return ""
	}
	hasLine := func(e deliverylog.Event) bool { return e.Source != "" }
	isRequestWithLine := func(e deliverylog.Event) bool { return e.What == deliverylog.Statement && hasLine(e) }
	switch {
	case slices.ContainsFunc(o.Log.Events, isRequestWithLine):
		return ""
	case o.Log.Has(deliverylog.Statement):
		return linesAreHidden
	case o.HasAdapter && !slices.ContainsFunc(o.Log.Events, hasLine):
		return onlyAdapter
	}
	return ""
}
