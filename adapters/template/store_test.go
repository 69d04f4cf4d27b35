package template

import (
	"context"
	"testing"

	"github.com/effectonce/effectonce/scenarios"
)

// TestStore is the whole test. The kit makes up the messages, the workers and the faults.
//
// If your store has a server, replace InMemory with the method Store of a database from pgtest, mariadbtest or redistest.
// scenarios/manual/store.md in the kit's repository shows how.
func TestStore(t *testing.T) {
	scenarios.Test(t, scenarios.InMemory(open))
}

// open makes an empty store, and names its functions. ByClaim fits, because Begin returns a row. If your Begin returns only a
// bool, use ByKey.
func open() scenarios.Store {
	store := New()
	return scenarios.ByClaim[Row]{
		Begin: func(ctx context.Context, c scenarios.Call) (Row, bool, error) {
			return store.Begin(ctx, c.Consumer(), c.ID(), c.Now(), c.Lease())
		},
		// Done says why Begin has refused a message: the message is done, or another worker holds it.
		Done: func(refused Row) bool { return refused.Status == Done },

		// This store completes a message without looking at the claim. So a worker that has outlived its lease can complete a
		// message that another worker has taken over, and the contract has to say why that is fine. If your store checks a
		// token, set Complete in place of these two fields.
		CompleteByKey: func(ctx context.Context, c scenarios.Call) error {
			return store.Complete(ctx, c.Consumer(), c.ID(), c.Now())
		},
		Contract: scenarios.Contract{CompletesByKey: "our handlers stop long before their lease ends"},

		// If your records expire by themselves, set TTL instead. If they stay, set Forever.
		Prune: store.Prune,
	}
}
