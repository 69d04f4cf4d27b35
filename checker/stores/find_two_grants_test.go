package stores_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model/history"
)

// grantsAmongRefusals has 40 overlapping claims. The first and the last one are granted.
func grantsAmongRefusals(t *testing.T, last string) *history.History {
	t.Helper()
	const calls = 40
	var text strings.Builder
	text.WriteString("effectonce history 1\nstore \"s\"\nscenario \"\"\nseed 0\nepoch 2026-01-01T00:00:00Z\ncontract no-record=yes\ncapabilities\n")
	for i := 1; i <= calls; i++ {
		now, answer := "0s", "not-claimed"
		switch i {
		case 1:
			answer = "claimed"
		case calls:
			now, answer = last, "claimed"
		}
		fmt.Fprintf(&text, "op %d w%[1]d/%[1]d begin \"c\" \"m\" now=%s lease=30s call=%[1]d return=%[3]d -> ok %s\n", i, now, calls+i, answer)
	}
	fmt.Fprintf(&text, "end %d\n", calls)
	h, err := history.Parse(text.String())
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func TestTwoGrantsAmongManyCalls(t *testing.T) {
	judge := stores.Judge{Timeout: time.Second}
	for now, want := range map[string]checker.Verdict{"0s": checker.Violated, "29s": checker.Violated, "30s": checker.Pass} {
		h := grantsAmongRefusals(t, now)
		if r := judge.Report(h, judge.Judge(h)); r.Verdict != want {
			t.Errorf("a second grant after %s: want %s, got %s", now, want, r.Explain())
		}
	}
}

func TestTwoGrantsAgreeWithPorcupine(t *testing.T) {
	whole, found := stores.Judge{CheckTwice: true}, 0
	for seed := range historyCount(3000) {
		h := simulate(seed, 10+int(seed%20), false)
		if stores.HasTwoGrants(h) {
			t.Fatalf("seed %d: a right store is accused:\n%s", seed, h.Print())
		}
		changeAnswer(h, rand.New(rand.NewPCG(seed, 5)), nil)
		if h.Validate() != nil || !stores.HasTwoGrants(h) {
			continue
		}
		found++
		if whole.Judge(h).Verdict == checker.Pass {
			t.Fatalf("seed %d: porcupine finds an order:\n%s", seed, h.Print())
		}
	}
	if found == 0 {
		t.Error("no changed history had two grants")
	}
}
