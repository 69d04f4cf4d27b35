package generate_test

import (
	"slices"
	"testing"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
)

// Plans share a namespace, so that one plan must not meet the records of another.
func TestPlansShareNoKey(t *testing.T) {
	const plans = 300
	all := slices.Concat(generate.ConfusableKeys()...)
	all = append(all, generate.OrdinaryKeys(model.Contract{}, generate.MaxOrdinaryKeys)...)
	all = append(all, generate.OrdinaryKeys(model.Contract{AcceptsKey: onlyDigits}, generate.MaxOrdinaryKeys)...)
	planOf := map[model.Key]int{}
	for i := range plans {
		p := &plan.Plan{Keys: slices.Clone(all)}
		generate.InsertPlanNumber(p, i)
		for _, k := range p.Keys {
			if other, used := planOf[k]; used && other != i {
				t.Fatalf("plans %d and %d both have the key %v", other, i, k)
			}
			planOf[k] = i
		}
	}
}

func onlyDigits(_, id string) error {
	for _, r := range id {
		if r < '0' || r > '9' {
			return model.ErrRefused
		}
	}
	return nil
}
