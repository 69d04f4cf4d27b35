package plan_test

import (
	"reflect"
	"testing"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

func TestEachFieldChangesHash(t *testing.T) {
	seen := map[uint64]string{(&plan.Plan{Steps: make([]plan.Step, 1)}).Hash(): "no field"}
	for i := range reflect.TypeFor[plan.Step]().NumField() {
		p := &plan.Plan{Steps: make([]plan.Step, 1)}
		field := reflect.ValueOf(&p.Steps[0]).Elem().Field(i)
		switch field.Kind() {
		case reflect.String:
			field.SetString("x")
		case reflect.Struct:
			field.Field(0).SetString("x")
		case reflect.Bool:
			field.SetBool(true)
		default:
			field.SetInt(1)
		}
		name := reflect.TypeFor[plan.Step]().Field(i).Name
		if other, taken := seen[p.Hash()]; taken {
			t.Errorf("plans that differ in %s and %s have the same hash", name, other)
		}
		seen[p.Hash()] = name
	}
}

// Shards of one campaign compare the hashes of their plans.
func TestHashIsSameInEveryProcess(t *testing.T) {
	p := plan.Plan{Zones: []int{0, 3600}, Steps: []plan.Step{{Worker: 1, Verb: "begin", Key: 1}}}
	const want = 8673596586737094074
	if h := p.Hash(); h != want {
		t.Errorf("the hash is %d, want %d", h, uint64(want))
	}
}
