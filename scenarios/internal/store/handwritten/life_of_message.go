package handwritten

import (
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// Life is a plan that handles one message, delivers a duplicate, and prunes. The numbers are indexes of its steps.
type Life struct {
	Plan       *plan.Plan
	Completion int
	Prune      int // -1: the store has none
}

// LifeOfMessage returns the Life for a store. Its requests show which tables each call needs.
func LifeOfMessage(p target.Profile) Life {
	life := Life{Prune: -1}
	life.Plan = build(p, plan.Stepped, 2, func(b *planBuilder) {
		b.begin(1)
		b.finish(1)
		life.Completion = b.lastStep()
		b.begin(2)
		if b.Prunes {
			b.call(1, model.Prune)
			b.call(1, model.Prune) // a cleaner that limits its own rate may work at its first call
			life.Prune = b.lastStep()
		}
	})
	return life
}
