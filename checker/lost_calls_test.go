package checker_test

import (
	"os"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

// The history is of a right store on Redis. In an outage, eleven duplicates of one message got no answer.
func TestManyLostDuplicatesAreDecided(t *testing.T) {
	text, err := os.ReadFile("testdata/slow/lost_duplicates.txt")
	if err != nil {
		t.Fatal(err)
	}
	h, err := model.Parse(string(text))
	if err != nil {
		t.Fatal(err)
	}
	judge := checker.Judge{Timeout: time.Second}
	if r := judge.Report(h, judge.Judge(h)); r.Verdict != checker.Pass {
		t.Error(r.Explain())
	}
}
