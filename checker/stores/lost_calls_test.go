package stores_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// The histories are of right stores on Redis. In an outage, eight or more duplicates of one message got no answer. In the second
// one, only a completion that got no answer either explains the later calls.
func TestManyLostDuplicatesAreDecided(t *testing.T) {
	for _, name := range []string{"lost_duplicates.txt", "lost_completion_and_duplicates.txt"} {
		if r := judgeSlowHistory(t, name, func(*history.History) {}); r.Verdict != checker.Pass {
			t.Errorf("%s: %s", name, r.Explain())
		}
	}
}

// Without the completion, the store refuses a message for hours that nobody holds. Five lost claims are enough for the bound to cut.
func TestLostDuplicatesHideNoStuckMessage(t *testing.T) {
	const completion, firstSpare, lastSpare = 6, 16, 18
	r := judgeSlowHistory(t, "lost_completion_and_duplicates.txt", func(h *history.History) {
		for i := range h.Operations {
			op := &h.Operations[i]
			isSpare := firstSpare <= op.ID && op.ID <= lastSpare
			if op.ID == completion || isSpare {
				op.Answer.Outcome = model.NotApplied
				op.Closed = 0
			}
		}
	})
	if r.Verdict != checker.Violated {
		t.Errorf("want a violation, got %s: %s", r.Verdict, r.Explain())
	}
}

func judgeSlowHistory(t *testing.T, name string, change func(*history.History)) checker.Report {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata/slow", name))
	if err != nil {
		t.Fatal(err)
	}
	h, err := history.Parse(string(text))
	if err != nil {
		t.Fatal(err)
	}
	change(h)
	judge := stores.Judge{Timeout: time.Minute}
	return judge.Report(h, judge.Judge(h))
}
