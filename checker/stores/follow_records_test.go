package stores_test

import (
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
)

func TestFollowRecords(t *testing.T) {
	for _, g := range goldens(t) {
		h := g.parse(t)
		var judge stores.Judge
		unexplained := 0
		for _, s := range judge.FollowRecords(h) {
			if len(s.Before) == 0 || len(s.After) == 0 {
				t.Fatalf("%s: operation #%d has no record", g.name, s.Operation)
			}
			if s.Unexplained {
				unexplained++
			}
		}
		if g.verdict == checker.Pass && unexplained > 0 {
			t.Errorf("%s: %d answers are not explained, but the history passes", g.name, unexplained)
		}
		if g.name == "stale_commit_and_the_owners_commit_both_wrote" && unexplained != 1 {
			t.Errorf("%s: %d answers are not explained, want 1", g.name, unexplained)
		}
	}
}

// The record stays with its owner, although the store has accepted the completion of another worker.
func TestRecordStaysAfterWrongAnswer(t *testing.T) {
	for _, g := range goldens(t) {
		if g.name != "stale_commit_and_the_owners_commit_both_wrote" {
			continue
		}
		h, judge := g.parse(t), stores.Judge{}
		want := []model.State{model.Processing, model.Processing, model.Processing, model.Done}
		for i, s := range judge.FollowRecords(h) {
			if s.After[0].State != want[i] || s.Unexplained != (s.Operation == 3) {
				t.Errorf("after #%d the record is %s, unexplained: %v", s.Operation, s.After[0].Describe(h), s.Unexplained)
			}
		}
	}
}
