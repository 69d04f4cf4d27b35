package stores

import (
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// A server crash takes time. It may also lose a message that was claimed and completed after
// the crash had begun.
func TestServerCrashMayLoseMessageCompletedDuringIt(t *testing.T) {
	second := model.Instant(time.Second)
	claim := func(id int, now model.Instant, call int64) history.Operation {
		return history.Operation{
			ID: id, Worker: 1, Handle: 1, Kind: model.Begin, Key: model.Key{Consumer: "orders", ID: "m1"}, Now: now, Lease: 30 * time.Second,
			Call: call, Return: call + 1,
			Answer: history.Answer{Outcome: model.OK, Yes: true, State: model.Processing, Attempts: 1, LeaseUntil: now + 30*second, UpdatedAt: now},
		}
	}
	done := history.Operation{ID: 3, Worker: 1, Handle: 1, Kind: model.Complete, Key: model.Key{Consumer: "orders", ID: "m1"}, Now: second,
		Call: 4, Return: 5, Answer: history.Answer{Outcome: model.OK}}
	crash := history.Operation{ID: 1, Kind: model.ServerCrash, Call: 1, Return: 10, Answer: history.Answer{Outcome: model.OK}}
	h := &history.History{Operations: []history.Operation{crash, claim(2, 0, 2), done, claim(4, 2*second, 11)}}
	if j := new(Judge).Judge(h); j.Verdict != checker.Violated {
		t.Errorf("store that survives crashes: %v, want violated", j.Verdict)
	}
	h.Contract.LosesOnCrash = true
	if j := new(Judge).Judge(h); j.Verdict != checker.Pass {
		t.Errorf("store with LosesOnCrash: %v, want pass", j.Verdict)
	}
}
