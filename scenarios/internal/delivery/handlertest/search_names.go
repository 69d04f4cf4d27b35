package handlertest

import (
	"context"
	"slices"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file names the requests of a schedule, so that it runs again although the code sends a request more or less.

// cleanTexts has the requests of clean deliveries on all paths, by [idOfText].
func (s *suite) cleanTexts() map[string]bool {
	texts := map[string]bool{}
	for _, p := range append(slices.Clone(s.clean.paths), path{requests: s.clean.requests}) {
		for _, r := range p.requests {
			texts[idOfText(r.text)] = true
		}
	}
	return texts
}

// idOfText tells two commands apart by their keys, so that the SET of a heartbeat is not taken for that of the work.
func idOfText(text string) string { return plan.KindOf(statement.Verb(text), text) }

// nameInSearch names a request by its text only if a clean delivery had the same one. Other texts may differ in each run, and that of
// a script depends on whether Redis knows it.
func (x *execution) nameInSearch(r *proxy.Request, cleanTexts map[string]bool) search.Name {
	isScript := slices.Contains([]string{"EVAL", "EVALSHA"}, statement.Verb(r.Text))
	if id := idOfText(x.withoutIDs(r.Text)); cleanTexts[id] && !isScript {
		return search.Name{ID: id}
	}
	isUsual := x.suite.keepsName(rig.RequestNames{}.Next(x.Run, r))
	return search.Name{ID: search.ByVerb(r), IsOccasional: !isUsual}
}

// nameOfStop returns [plan.Step.Sent] for a step from this stop. It is zero if the name may differ in another run.
func (x *execution) nameOfStop(stop *instance.Stop) plan.RequestName {
	if stop == nil {
		return plan.RequestName{}
	}
	if stop.Request == nil {
		return plan.RequestName{Kind: anyEffect, Nth: 1}
	}
	if name := (rig.RequestNames{}).Next(x.Run, stop.Request); x.suite.keepsName(name) {
		return name
	}
	return plan.RequestName{}
}

// anyEffect is the kind of each effect, because the name of one may have an id.
const anyEffect = "EFFECT"

// maxExtraRequests is how many requests that a schedule lacks may pass before one of its steps.
const maxExtraRequests = 10

// goToRequest brings a stepwise delivery to the request that its step names. The step is not due if the delivery stands at the
// request of a later step. A step is taken where the delivery stands if it has no name, or one that this code does not send.
func (x *execution) goToRequest(ctx context.Context, step plan.Step, later []plan.Step) (isDue bool, err error) {
	d := x.runningIn(step.Worker)
	if step.Verb != plan.NextStep || d == nil {
		return true, nil
	}
	if err := x.awaitEndOfBackOff(ctx, d); err != nil {
		return false, err
	}
	movesOn := func(s plan.Step) bool { return s.Verb == plan.NextStep && s.Worker == step.Worker }
	d.hasFurtherSteps.Store(slices.ContainsFunc(later, movesOn))
	isNamed := step.Sent.Kind == anyEffect || x.suite.keepsName(step.Sent)
	for range maxExtraRequests {
		here := x.nameOfStop(d.Stop())
		movesHere := func(s plan.Step) bool { return movesOn(s) && s.Sent == here }
		switch {
		case here == step.Sent, d.Stop() == nil:
			return true, nil
		case here.Kind != "" && slices.ContainsFunc(later, movesHere):
			return false, nil
		case !isNamed:
			return true, nil
		}
		d.Step(plan.NoFault)
		if err := x.awaitRest(ctx); err != nil {
			return false, err
		}
	}
	return true, nil
}
