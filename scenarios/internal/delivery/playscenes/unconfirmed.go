package playscenes

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
)

// A harm that one run has shown stays in its row until a control shows that the kit has caused it. This file keeps such harms.
// Some take a long wait to confirm, so a red run postpones them until all its plans have run.

// postponedTimeout is enough for one wait in vain at the longest lease, and for the quicker confirmations that follow it.
const postponedTimeout = 3 * time.Minute

// needsWait reports whether a violation takes real time to confirm.
func (o *Outcome) needsWait() bool { return !o.IsProof() || o.Shortcuts.Has(SkippedTimers) }

// postpone keeps a violation for [Series.confirmPostponed], unless a finding covers it.
func (s *Series) postpone(o *Outcome) {
	if f, isNew := s.unconfirmed(o); isNew {
		f.postponed = o.clone()
		s.addFinding(f)
	}
}

// giveUpOn keeps a violation that the kit has failed to confirm, unless a finding covers it.
func (s *Series) giveUpOn(o *Outcome) {
	if f, isNew := s.unconfirmed(o); isNew {
		s.addFinding(f)
	}
}

// giveUpOnWithdrawn is [Series.giveUpOn] for the violations that a report has taken back without knowing their cause.
func (s *Series) giveUpOnWithdrawn(r *checker.Report) {
	for _, w := range r.Withdrawn {
		l, err := deliverylog.Parse(w.History)
		if w.IsSettled || err != nil {
			continue
		}
		seen := checker.Report{
			Schema: checker.Schema, Store: s.Name, Scenario: string(s.Tier),
			Verdict: checker.Violated, Reasons: []checker.Reason{w.Reason}, History: w.History, Plan: w.Plan,
		}
		isKnown := slices.ContainsFunc(s.knownFindings(), func(f finding) bool { return f.covers(&Outcome{Log: l, Report: seen}) })
		if !isKnown {
			f := s.findingOf(seen)
			f.isConfirmed = false
			s.addFinding(f)
		}
	}
}

func (s *Series) unconfirmed(o *Outcome) (_ finding, isNew bool) {
	o = o.clone()
	if !o.isNewBeside(s.knownFindings()) || (o.Scene.Random && s.sharesFaultWithUnconfirmed(o)) {
		return finding{}, false
	}
	f := s.findingOf(o.Report)
	f.isConfirmed = false
	return f, true
}

// sharesFaultWithUnconfirmed reports whether the row of one of a plan's faults has its violation already. An unconfirmed plan does
// not shrink, so a random one would add a row with causes that it does not need.
func (s *Series) sharesFaultWithUnconfirmed(o *Outcome) bool {
	reason := o.Report.Reasons[0]
	faults, _ := causesMetBy(reason.MessageID, o.Log)
	return slices.ContainsFunc(s.knownFindings(), func(f finding) bool {
		isSameViolation := !f.isConfirmed && f.Invariant == reason.Invariant
		return isSameViolation && rows.Includes(faults, f.causes)
	})
}

// confirmPostponed takes the findings with the fewest causes first, because each may cover others.
func (s *Series) confirmPostponed(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, postponedTimeout)
	defer cancel()
	s.postponesWaits = false
	activity.Of(ctx).Enter("confirming what needs a wait")
	for ctx.Err() == nil {
		open := slices.DeleteFunc(slices.Clone(s.knownFindings()), func(f finding) bool { return f.postponed == nil })
		if len(open) == 0 {
			return
		}
		o := slices.MinFunc(open, func(a, b finding) int { return cmp.Compare(len(a.causes), len(b.causes)) }).postponed
		s.removeFindings(func(f finding) bool { return f.postponed == o })
		if !o.isNewBeside(s.confirmedFindings()) {
			continue
		}
		if err := s.confirmLate(ctx, o); err != nil {
			s.giveUpOn(o)
		}
	}
}

// confirmLate adds the finding if it is confirmed, or if a doubt remains.
func (s *Series) confirmLate(ctx context.Context, o *Outcome) error {
	if !o.IsProof() || !o.Shortcuts.Has(SkippedTimers) {
		_, err := s.Confirm(ctx, o)
		return err
	}
	scene := o.Scene
	scene.Control = HoldsStalled
	held, err := s.PlayAlone(ctx, scene, NoShortcuts)
	if err != nil {
		return err
	}
	if held.passed() && !held.Doubtful { // the worker has given up before its lease ended
		return nil
	}
	if !held.IsProof() {
		s.giveUpOn(o)
		return nil
	}
	held.Scene.Control = NoControl
	held.runsAlone = 1
	s.addFurther(ctx, held)
	return nil
}
