package stores_test

import (
	"fmt"
	"time"

	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// The reply to the first Begin was lost, so the checker tries both outcomes. If the call took effect, the second claim
// is attempt 2, otherwise attempt 1. Nothing explains attempt 3.
func ExampleCheck() {
	start := time.Date(2024, time.March, 1, 12, 0, 0, 0, time.UTC)
	later, key := start.Add(40*time.Second), model.Key{Consumer: "orders", ID: "m-1"}
	for _, attempts := range []int{1, 2, 3} {
		answer := history.Answer{Outcome: model.OK, Yes: true}
		answer.SetRecord(model.Record{State: model.Processing, Attempts: attempts, LeaseUntil: later.Add(30 * time.Second), UpdatedAt: later})
		report := stores.Check(&history.History{
			Store: "shop", Epoch: model.InstantOf(start),
			Operations: []history.Operation{
				{ID: 1, Worker: 1, Handle: 1, Kind: model.Begin, Key: key, Now: model.InstantOf(start), Lease: 30 * time.Second, Call: 1},
				{ID: 2, Worker: 2, Handle: 2, Kind: model.Begin, Key: key, Now: model.InstantOf(later), Lease: 30 * time.Second, Call: 2, Return: 3, Answer: answer},
			},
		})
		fmt.Println("attempts", attempts, report.Verdict)
		for _, reason := range report.Reasons {
			fmt.Println(reason.Invariant, "-", reason.Statement)
		}
	}
	// Output:
	// attempts 1 pass
	// attempts 2 pass
	// attempts 3 violated
	// AttemptsCountClaims - attempts is 1 at the first claim and one more at each takeover
}
