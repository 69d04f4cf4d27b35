package memory_test

import (
	"context"
	"testing"

	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

func TestSelfCheck(t *testing.T) {
	testlevel.Long(t, "it runs a whole test for each planted bug")
	spaces := scenarios.PerNamespace(func() *memory.Space { return memory.New(memory.Options{}) })
	scenarios.SelfCheck(t, scenarios.Harness{
		Name: "memory", Contract: memory.Contract(), Drop: spaces.Drop,
		Open: func(_ context.Context, env scenarios.Env) (model.Store, error) {
			return spaces.Get(env.Namespace).Open(), nil
		},
		Effects: func(_ context.Context, namespace string) ([]model.Applied, error) {
			return spaces.Get(namespace).Effects(), nil
		},
	})
}
