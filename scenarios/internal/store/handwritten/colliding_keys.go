package handwritten

import (
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// CollidingKeys returns the plans for a store in which a key with this prefix and suffix names a record of the plain key. Each of
// the two keys comes while the other one is held, and after it is DONE.
func CollidingKeys(p target.Profile, prefix, suffix string) (cases []Case) {
	plain := generate.OrdinaryKeys(p.Contract, 1)[0]
	// The store may take one joined key, join the two parts itself, or keep the consumer elsewhere.
	consumer, id, _ := strings.Cut(prefix+plain.Consumer+":"+plain.ID+suffix, ":")
	others := slices.Compact([]model.Key{
		{Consumer: consumer, ID: id},
		{Consumer: prefix + plain.Consumer, ID: plain.ID + suffix},
		{Consumer: plain.Consumer, ID: prefix + plain.ID + suffix},
	})
	name := fmt.Sprintf("the keys KEY and %sKEY%s stay apart", prefix, suffix)
	for _, other := range others {
		if !generate.AcceptsKey(p.Contract, other) {
			continue
		}
		for _, keys := range [][]model.Key{{plain, other}, {other, plain}} {
			for _, isDone := range []bool{false, true} {
				steps := func(b *planBuilder) { b.twoMessages(keys, isDone) }
				built := build(p, plan.Stepped, 2, steps)
				generate.InsertPlanNumber(built, 0)
				cases = append(cases, Case{Name: name, Plan: built, Afresh: true})
			}
		}
	}
	return cases
}

// twoMessages handles a second message while the first one is held, or else DONE. Then both come again.
func (b *planBuilder) twoMessages(keys []model.Key, firstIsDone bool) {
	b.p.Keys = slices.Clone(keys)
	b.longLease = true
	b.begin(1)
	if firstIsDone {
		b.finish(1)
	}
	b.key = 2
	b.begin(2)
	b.finish(2)
	b.key = 1
	if !firstIsDone {
		b.finish(1)
	}
	b.begin(2)
	b.key = 2
	b.begin(1)
}
