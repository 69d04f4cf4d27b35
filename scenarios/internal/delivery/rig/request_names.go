package rig

import (
	"strings"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// RequestNames counts requests by their [plan.KindOf].
type RequestNames map[string]int

// Next counts a request of a run, and returns its name.
func (seen RequestNames) Next(in *Run, r *proxy.Request) plan.RequestName {
	verb, _, _ := strings.Cut(strings.Replace(r.Text, "EVALSHA", "EVAL", 1), " ")
	kind := plan.KindOf(verb, strings.ReplaceAll(statement.Kind(r), in.Lane.Namespace, ""))
	seen[kind]++
	return plan.RequestName{Kind: kind, Nth: seen[kind]}
}
