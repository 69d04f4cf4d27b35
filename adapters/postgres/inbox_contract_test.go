package postgres_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// Random calls run one after the other. The model checks every answer against the possible states of the mark after the
// earlier calls, and against the effects in the ledger at the end.
func TestRandomInboxCallsFollowTheContract(t *testing.T) {
	const steps, seed = 300, 11
	f := newInboxFixture(t, postgres.Options{PruneBatch: 2})
	random := rand.New(rand.NewPCG(seed, seed))
	randomTime := func() time.Time { return at(time.Duration(random.IntN(20_000)) * 500) } // half of them are not whole microseconds
	recorded := history.History{Epoch: model.InstantOf(t0), Contract: postgres.InboxContract()}
	for i := range steps {
		o := history.Operation{ID: i + 1, Worker: 1, Handle: 1, Call: int64(2*i + 1), Return: int64(2*i + 2)}
		o.Answer.Outcome = model.OK
		var err error
		switch draw := random.IntN(10); {
		case draw < 6:
			now := randomTime()
			o.Kind, o.Key = model.ApplyOnce, model.Key{Consumer: "c", ID: fmt.Sprint("m", random.IntN(6))}
			o.Now, o.Effect = model.InstantOf(now), model.Effect{ID: fmt.Sprint("e", i)}
			o.Answer.Yes, err = f.ApplyOnce(f.ctx, o.Key.Consumer, o.Key.ID, now, o.Effect)
		case draw < 8:
			var record model.Record
			o.Kind, o.Key = model.Lookup, model.Key{Consumer: "c", ID: fmt.Sprint("m", random.IntN(6))}
			record, o.Answer.Yes, err = f.Inbox.Lookup(f.ctx, o.Key.Consumer, o.Key.ID)
			o.Answer.SetRecord(record)
		default:
			before := randomTime()
			o.Kind, o.Before = model.Prune, model.InstantOf(before)
			o.Answer.Count, err = f.Inbox.Prune(f.ctx, before)
		}
		must(t, err)
		recorded.Operations = append(recorded.Operations, o)
	}
	applied, err := server.admin.Effects(f.ctx, f.namespace)
	must(t, err)
	recorded.LedgerRead = 2*steps + 1
	for _, a := range applied {
		recorded.Effects = append(recorded.Effects, history.EffectRow{Key: model.Key{Consumer: a.Consumer, ID: a.MessageID}, Effect: a.Effect})
	}
	must(t, recorded.Validate())

	states := map[model.Key][]spec.KeyState{}
	for n := range 6 {
		states[model.Key{Consumer: "c", ID: fmt.Sprint("m", n)}] = []spec.KeyState{{}}
	}
	removed := 0
	for _, e := range spec.EventsOf(&recorded) {
		for key, possible := range states {
			if e.Kind.Keyed() && e.Key != key {
				continue
			}
			if e.Kind == model.Prune {
				e.Alone = false // the count covers all keys
			}
			var next []spec.KeyState
			for _, s := range possible {
				next = spec.NewRules(recorded.Contract).Step(next, s, &e)
			}
			if len(next) == 0 {
				t.Fatalf("step %d of seed %d: %s returned %+v, which the contract forbids in each of the states %v", e.ID, seed, e.Kind, e.Answer, possible)
			}
			states[key] = next
		}
		removed += e.Answer.Count
	}
	if removed < 10 || len(applied) < 20 {
		t.Fatalf("only %d effects and %d pruned marks: the random calls tested too little", len(applied), removed)
	}
}
