package campaign

import (
	"fmt"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// In each history two workers get a claim and write the effect. Only the order differs.
func TestRepeatIsUnavoidableOnlyBeforeDone(t *testing.T) {
	const (
		first  = `w1/1 begin "orders" "m" now=0s lease=30s %s -> ok claimed`
		second = `w2/2 begin "orders" "m" now=30s lease=30s %s -> ok claimed`
		crash  = `w0/0 server-crash %s -> ok`
		done   = `w1/1 complete "orders" "m" now=1s %s -> ok`
	)
	effect := func(worker, claim int) string {
		const line = `w%[1]d/%[1]d external "orders" "m" claim=#%d now=30s guard="unguarded" effect="e%[1]d" account="a" amount=1 %%s -> ok written`
		return fmt.Sprintf(line, worker, claim)
	}
	for _, c := range []struct {
		name        string
		operations  []string
		contract    model.Contract
		unavoidable int
	}{
		{"a crash before DONE", []string{first, effect(1, 1), second, effect(2, 3)}, model.Contract{}, 1},
		{"DONE after the takeover", []string{first, effect(1, 1), second, done, effect(2, 3)}, model.Contract{}, 1},
		{"a DONE that the store has lost", []string{first, effect(1, 1), done, second, effect(2, 4)}, model.Contract{LosesOnCrash: true}, 0},
		{"a claim that the store has lost", []string{first, effect(1, 1), crash, second, effect(2, 4)}, model.Contract{LosesOnCrash: true}, 0},
		{"a mark that the store has lost", []string{first, effect(1, 1), second, effect(2, 3)}, model.Contract{ClaimIsMark: true}, 0},
		{
			"a grant under a waiver", []string{first, effect(1, 1), second, effect(2, 3)},
			model.Contract{Waivers: []model.Waiver{{Invariant: model.NoEarlySteal}}}, 0,
		},
	} {
		h := historyWithTwoEffects(t, c.operations)
		h.Contract = c.contract
		got := countDeliveries(h)[model.Key{Consumer: "orders", ID: "m"}]
		if got.deliveries != 2 || got.unavoidable != c.unavoidable {
			t.Errorf("%s: %+v, want 2 deliveries and %d unavoidable repeats", c.name, got, c.unavoidable)
		}
	}
}

// historyWithTwoEffects numbers the operations, and puts their moments in the place of %s.
func historyWithTwoEffects(t *testing.T, operations []string) *history.History {
	t.Helper()
	var text strings.Builder
	text.WriteString("effectonce history 1\nstore \"s\"\nscenario \"\"\nseed 0\nepoch 2026-01-01T00:00:00Z\ncontract no-record=yes\ncapabilities\n")
	for i, operation := range operations {
		moments := fmt.Sprintf("call=%d return=%d", 2*i+1, 2*i+2)
		fmt.Fprintf(&text, "op %d %s\n", i+1, fmt.Sprintf(operation, moments))
	}
	fmt.Fprintf(&text, "ledger read=%d\n", 2*len(operations)+1)
	for _, id := range []string{"e1", "e2"} {
		fmt.Fprintf(&text, "effect \"orders\" \"m\" id=%q account=\"a\" amount=1\n", id)
	}
	fmt.Fprintf(&text, "end %d\n", len(operations))
	h, err := history.Parse(text.String())
	if err != nil {
		t.Fatal(err)
	}
	return h
}
