package playscenes

import (
	"context"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Some violations of a handler cannot happen in each service. This file finds the facts that would rule one out, so that its finding
// can offer their lines.

// tryServiceFacts repeats a failed plan under each fact that could change it, and notes those under which it passes.
func (s *Series) tryServiceFacts(ctx context.Context, failed *Outcome, r *checker.Report) {
	if !s.OfHandler {
		return
	}
	passesUnder := func(control Control) bool {
		fails, err := s.failsUnder(ctx, control, failed, failed.Shortcuts&Aged)
		return !fails && err == nil
	}
	if !s.Config.RecoversPanics && failed.Log.Has(deliverylog.SurvivesPanics) && passesUnder(EndsAtPanic) {
		note.Add(r, note.PanicEnds, "This needs a process that survives a panic.")
	}
	if s.Config.OneInstance || failed.runsAlone == 0 {
		return
	}
	if hasOnlyRivals(failed) && passesUnder(InOneProcess) {
		note.Add(r, note.OneProcess, "This needs two instances of your service: in one process, these steps pass.")
	}
}

// hasOnlyRivals reports whether separate processes have failed without any fault. A fault would hit all workers of one process, and
// a plan in lockstep may pass by luck, so a control run of those would show nothing.
func hasOnlyRivals(failed *Outcome) bool {
	p := failed.Scene.Plan
	needsLuck := slices.ContainsFunc(p.Steps, func(step plan.Step) bool { return step.Lockstep })
	if needsLuck || p.SharesProcess() {
		return false
	}
	hasOddKey := failed.Log.Has(deliverylog.ReusedKey) || failed.Log.Has(deliverylog.UnusualKey)
	faults := withoutRace(judge.CausesIn(failed.Log))
	return len(faults) == 0 && !hasOddKey
}

// offerServiceFacts adds the line of each fact that rules a finding out.
func (s *Series) offerServiceFacts(f *finding, l *deliverylog.Log) {
	offer := func(needs, line string) {
		f.Needs = strings.TrimSpace(f.Needs + " " + needs)
		f.Lines = append(slices.Clip(f.Lines), line)
	}
	has := func(what deliverylog.Step, detail string) bool {
		return slices.ContainsFunc(l.Events, func(e deliverylog.Event) bool { return e.What == what && e.Detail == detail })
	}
	if has(deliverylog.Delivered, deliverylog.InSameProcess) && !s.Config.SharedHandler {
		offer("This needs two deliveries at once in one process.", "scenarios.OneAtATime()")
	}
	if has(deliverylog.ReusedKey, string(config.OtherUser)) && !slices.Contains(s.Config.KeptApart, config.OtherUser) {
		offer("This needs two users. They differ in the header Authorization: if your code reads the user elsewhere, "+
			"copy it there in an edit function of scenarios.Middleware.", "scenarios.OneUser()")
	}
	if l.Has(deliverylog.UnusualKey) {
		offer("This needs a caller who chooses such keys.", `scenarios.IDs(func(n int64) string { return fmt.Sprint("key-", n) })`)
	}
	for _, needs := range note.Texts(&f.report, note.PanicEnds) {
		offer(needs, "scenarios.DiesOnPanic()")
	}
	for _, needs := range note.Texts(&f.report, note.OneProcess) {
		offer(needs, "scenarios.OneInstance()")
	}
}
