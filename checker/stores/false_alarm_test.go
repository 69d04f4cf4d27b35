package stores_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
)

// historyCount returns how many random histories a test judges: n, or a tenth of it with -short.
func historyCount(n int) uint64 {
	if testing.Short() {
		n /= 10
	}
	return uint64(n)
}

func TestCorrectStoreRaisesNoFalseAlarm(t *testing.T) {
	const maxTime = 30 * time.Second
	var judge stores.Judge
	var judged, overlapping, undecided uint64
	n, began := historyCount(10_000), time.Now()
	for seed := uint64(0); seed < n && time.Since(began) < maxTime; seed++ {
		h := simulate(seed, 10+int(seed%20), false)
		if err := h.Validate(); err != nil {
			t.Fatalf("seed %d: the simulated history is invalid: %v", seed, err)
		}
		j := judge.Judge(h)
		judged++
		if j.Counts.ConcurrentKeys > 0 {
			overlapping++
		}
		switch j.Verdict {
		case checker.Violated:
			r := judge.Report(h, j)
			t.Fatalf("seed %d: false alarm\n%s\n%s", seed, r.Explain(), h.Print())
		case checker.Undecided:
			undecided++
		}
	}
	t.Logf("%d histories, %d with overlapping operations, %d undecided", judged, overlapping, undecided)
	if judged < n/10 || overlapping < judged/2 {
		t.Errorf("judged only %d of %d histories, %d with overlapping operations", judged, n, overlapping)
	}
	if undecided*1000 > judged {
		t.Errorf("%d of %d histories undecided, want at most one in a thousand", undecided, judged)
	}
}

// Without overlapping operations, both checks must find the same violation at the same operation. If they disagree, the
// verdict is undecided.
func TestSequentialAndConcurrentCheckAgree(t *testing.T) {
	both := stores.Judge{CheckTwice: true}
	violated := 0
	for seed := range historyCount(1_000) {
		h := simulate(seed, 20, true)
		if seed%2 == 1 {
			changeAnswer(h, rand.New(rand.NewPCG(seed, 3)), nil)
			if h.Validate() != nil {
				continue
			}
		}
		switch j := both.Judge(h); {
		case j.Verdict == checker.Undecided:
			t.Fatalf("seed %d: %s\n%s", seed, j.Limit, h.Print())
		case j.Verdict == checker.Violated && seed%2 == 0:
			r := both.Report(h, j)
			t.Fatalf("seed %d: false alarm\n%s\n%s", seed, r.Explain(), h.Print())
		case j.Verdict == checker.Violated:
			violated++
		}
	}
	if violated == 0 {
		t.Error("no changed history was violated")
	}
}
