package rig

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// RequestNames counts requests by their [plan.KindOf].
type RequestNames map[string]int

// Next counts a request of a run, and returns its name.
func (seen RequestNames) Next(in *Run, r *proxy.Request) plan.RequestName {
	text := strings.Replace(r.Text, "EVALSHA", "EVAL", 1) // both run the same script
	verb, _, _ := strings.Cut(text, " ")
	kind := plan.KindOf(verb, strings.ReplaceAll(statement.Kind(r), in.Lane.Namespace, ""))
	seen[kind]++
	if seen[kind] == 1 {
		in.rig.statementNames.Store(kind, statement.NameWithTable(r))
	}
	return plan.RequestName{Kind: kind, Nth: seen[kind]}
}

// NameOfLast names the last request of a list as the steps of a failure show it, such as "INSERT INTO inbox".
func (r *Rig) NameOfLast(requests []plan.RequestName) string {
	nameOf := func(request plan.RequestName) string {
		name, _ := r.statementNames.Load(request.Kind)
		return fmt.Sprintf("%q", name)
	}
	name := nameOf(requests[len(requests)-1])
	times := 0
	for _, request := range requests {
		if nameOf(request) == name {
			times++
		}
	}
	if times > 1 {
		return fmt.Sprintf("%s number %d", name, times)
	}
	return name
}

// Aim is what has become of a step with a fault at a request.
type Aim struct {
	Step plan.Step
	// Hit names the request that had the fault; zero: none did, or its name may differ in another run.
	Hit plan.RequestName
	// IsMissed says that the code has not sent the request that the step names.
	IsMissed bool
}

// nameRequests lets a failed random plan name the requests that its numbers have hit, so that it repeats.
func (r *Run) nameRequests(o *playscenes.Outcome) {
	named, numbered := slices.Clone(o.Scene.Plan.Steps), slices.Clone(o.Scene.Plan.Steps)
	aims := slices.Clone(r.Aims)
	for i, step := range o.Scene.Plan.Steps {
		at := slices.IndexFunc(aims, func(a Aim) bool { return a.Step == step })
		if at < 0 {
			continue
		}
		named[i].Sent = cmp.Or(aims[at].Hit, step.Sent)
		countsRequests := step.CountsRequests() || step.Point == plan.BeforeBegin
		if countsRequests && (step.Sent == plan.RequestName{} || aims[at].Hit != step.Sent) {
			o.MissedRequest = true
		}
		if aims[at].IsMissed {
			numbered[i].Sent = plan.RequestName{}
		}
		aims = slices.Delete(aims, at, at+1)
	}
	if !slices.Equal(numbered, o.Scene.Plan.Steps) {
		o.ByNumber = plan.With(o.Scene.Plan, numbered)
	}
	if o.Violated() && o.Scene.Random {
		o.Scene.Plan = plan.With(o.Scene.Plan, named)
		o.Report.Plan = o.Scene.Plan.Print()
	}
}
