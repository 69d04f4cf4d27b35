package generate

import (
	"maps"
	"slices"

	"pgregory.net/rapid"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Generators returns those of all tiers and fault classes.
func (p *Planner) Generators() []*rapid.Generator[*plan.Plan] {
	all := slices.Concat(slices.Collect(maps.Values(p.draw)), slices.Collect(maps.Values(p.chaos)))
	if p.rare != nil {
		all = append(all, p.rare)
	}
	return all
}
