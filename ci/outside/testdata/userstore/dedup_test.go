package dedup

import (
	"testing"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

func record(r Record) model.Record {
	return model.Record{State: model.State(r.State), Attempts: r.Attempts, LeaseUntil: r.LeaseUntil, UpdatedAt: r.UpdatedAt}
}

// A store without fencing tokens cannot refuse a worker whose message was taken over, so CompletesByKey says why that worker
// does no harm. To see the test fail, let Complete delete the record.
func TestDedup(t *testing.T) {
	scenarios.Test(t, scenarios.Harness{
		Name:     "dedup",
		Contract: model.Contract{CompletesByKey: "a handler stops long before its lease ends"},
		Open:     scenarios.Shared(func() model.Store { return adapters.From(New(), record) }),
	})
}
