package stores

import (
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker/report"
	"github.com/effectonce/effectonce/model"
)

// A server crash takes time. It may also lose a message that was claimed and completed after
// the crash had begun.
func TestServerCrashMayLoseMessageCompletedDuringIt(t *testing.T) {
	second := model.Instant(time.Second)
	claim := func(id int, now model.Instant, call int64) model.Operation {
		return model.Operation{
			ID: id, Worker: 1, Handle: 1, Kind: model.Begin, Key: model.Key{Consumer: "orders", ID: "m1"}, Now: now, Lease: 30 * time.Second,
			Call: call, Return: call + 1,
			Answer: model.Answer{Outcome: model.OK, Yes: true, State: model.Processing, Attempts: 1, LeaseUntil: now + 30*second, UpdatedAt: now},
		}
	}
	done := model.Operation{ID: 3, Worker: 1, Handle: 1, Kind: model.Complete, Key: model.Key{Consumer: "orders", ID: "m1"}, Now: second,
		Call: 4, Return: 5, Answer: model.Answer{Outcome: model.OK}}
	crash := model.Operation{ID: 1, Kind: model.ServerCrash, Call: 1, Return: 10, Answer: model.Answer{Outcome: model.OK}}
	h := &model.History{Operations: []model.Operation{crash, claim(2, 0, 2), done, claim(4, 2*second, 11)}}
	if j := new(Judge).Judge(h); j.Verdict != report.Violated {
		t.Errorf("store that survives crashes: %v, want violated", j.Verdict)
	}
	h.Contract.LosesOnCrash = true
	if j := new(Judge).Judge(h); j.Verdict != report.Pass {
		t.Errorf("store with LosesOnCrash: %v, want pass", j.Verdict)
	}
}
