package observe

import (
	"context"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

type steps = []deliverylog.Step

// newCounter returns a counter whose first effect meets the fault, and its log without the request lines.
func newCounter(f plan.Fault) (Counter, *steps) {
	log := new(steps)
	return Counter{
		Harness: &adapters.Harness{}, Keys: &Keys{}, Names: &Names{}, Called: new(atomic.Bool),
		Log: func(e instance.Event) {
			if e.What != deliverylog.Statement {
				*log = append(*log, e.What)
			}
		},
		At: func(_ context.Context, s *instance.Stop) error {
			if s.Fault, f = f, plan.NoFault; s.Fault == plan.EffectRequestLost {
				return instance.ErrEffectFailed
			}
			return nil
		},
	}, log
}

func TestProviderReplaysKnownKeys(t *testing.T) {
	const ok, refused, unavailable, noReply = http.StatusOK, http.StatusPaymentRequired, http.StatusServiceUnavailable, 0
	for _, c := range []struct {
		name          string
		keys          [2]string
		fault         plan.Fault
		answers, gets [2]int // the status of the provider, and the status that the worker sees
		log           steps
	}{
		{"no key", [2]string{}, plan.NoFault, [2]int{ok, ok}, [2]int{ok, ok}, steps{deliverylog.EffectApplied, deliverylog.EffectApplied}},
		{"same key", [2]string{"a", "a"}, plan.NoFault, [2]int{ok, refused}, [2]int{ok, ok}, steps{deliverylog.KeyedEffect, deliverylog.EffectReplayed}},
		{"other key", [2]string{"a", "b"}, plan.NoFault, [2]int{ok, ok}, [2]int{ok, ok}, steps{deliverylog.KeyedEffect, deliverylog.KeyedEffect}},
		{"refusal", [2]string{"a", "a"}, plan.NoFault, [2]int{refused, ok}, [2]int{refused, ok}, steps{deliverylog.EffectFails, deliverylog.KeyedEffect}},
		{"lost request", [2]string{"a", "a"}, plan.EffectRequestLost, [2]int{ok, ok}, [2]int{unavailable, ok}, steps{deliverylog.KeyedEffect}},
		{"lost reply", [2]string{"a", "a"}, plan.EffectReplyLost, [2]int{ok, ok}, [2]int{noReply, ok}, steps{deliverylog.KeyedEffect, deliverylog.LostReply, deliverylog.EffectReplayed}},
	} {
		counter, log := newCounter(c.fault)
		var got [2]int
		for i, key := range c.keys {
			r := &Request{Effect: "charge", Key: key, Execute: func() *Answer { return &Answer{Status: c.answers[i]} }}
			if answer, err := counter.Send(t.Context(), r); err == nil {
				got[i] = answer.Status
			}
		}
		if got != c.gets || !slices.Equal(*log, c.log) {
			t.Errorf("%s: got %v and logged %v, want %v and %v", c.name, got, *log, c.gets, c.log)
		}
	}
}

func TestEndedContextPreventsEffect(t *testing.T) {
	counter, log := newCounter(plan.NoFault)
	ctx, cancel := context.WithCancel(t.Context())
	before := counter.Apply(ctx)
	cancel()
	if after := counter.Apply(ctx); before != nil || after == nil || !slices.Equal(*log, steps{deliverylog.EffectApplied}) {
		t.Errorf("returned %v, then %v, and logged %v; want one effect, then an error", before, after, *log)
	}
}

func TestCommittedReadsWrittenEffects(t *testing.T) {
	counter, _ := newCounter(plan.NoFault)
	counter.Event, counter.Delivery = "order '1'", 2
	insert := func(string) error { return nil }
	if counter.ApplyTx(t.Context(), insert) == nil {
		t.Error("ApplyTx succeeded without a database")
	}
	rows := []model.Applied{{MessageID: "other", Effect: model.Effect{ID: "of no delivery"}}}
	counter.Harness.Effects = func(context.Context, string) ([]model.Applied, error) { return rows, nil }
	counter.Harness.EffectStatement = func(_, message, effect string) string {
		rows = append(rows, model.Applied{MessageID: message, Effect: model.Effect{ID: effect}})
		return "INSERT"
	}
	if err := counter.With("send mail", "").ApplyTx(t.Context(), insert); err != nil {
		t.Fatal(err)
	}
	got, err := Committed(t.Context(), counter.Harness, "")
	if want := []Row{{2, "send mail"}}; err != nil || len(got) != 1 || !slices.Equal(got[RowID(counter.Event)], want) {
		t.Errorf("Committed = %v, %v, want only %v", got, err, want)
	}
}
