package probe

import (
	"bytes"
	"context"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// firstResultMessage is above the numbers of the other probes' messages.
const firstResultMessage = 100

// acceptedResults lists the unusual results that plans give to a store with its own functions. It leaves out those for which the
// store returns an error, and those that JSON cannot carry unchanged.
func acceptedResults(ctx context.Context, b *sandbox.Sandbox, h *worker.Handle) (accepted []plan.ResultValue, gaps []string) {
	for i, r := range []struct {
		value     plan.ResultValue
		name      string
		mayChange bool
	}{
		{plan.EmptyBytes, "an empty result", true},
		{plan.NullBytes, "the result null", true},
		{plan.InvalidBytes, "a result that is no UTF-8", true},
		{plan.ZeroBytes, "the result 0", false},
		{plan.LongNumber, "a result with a 64-bit number", false},
		{plan.ManyBytes, "a result above 64 KiB", false},
	} {
		key := newMessage(b.Target.Contract, firstResultMessage+i, b.Namespace())
		stored := r.value.OfClaim(key, 0)
		duplicate := target.Call{Kind: model.Begin, Key: key, Now: time.Now(), Lease: leaseOf(b.Target.Contract)}
		err := timeout.Call(ctx, func(ctx context.Context) error { return storeAndAsk(ctx, h, stored, &duplicate) })
		switch {
		case err != nil:
			gaps = append(gaps, r.name+", for which the store returns an error")
		case len(stored) == 0 && h.Observed.ReplaysIfHeld:
			gaps = append(gaps, r.name+", which looks like a held message without ErrBusy")
		case r.mayChange && duplicate.Record.State == model.Done && !bytes.Equal(duplicate.Record.Result, stored):
			gaps = append(gaps, r.name+", which the store changes: a duplicate got other bytes")
		default:
			accepted = append(accepted, r.value)
		}
	}
	return accepted, gaps
}

// storeAndAsk claims the message of duplicate, completes it with the result, and then makes the duplicate call.
func storeAndAsk(ctx context.Context, h *worker.Handle, result []byte, duplicate *target.Call) error {
	c := *duplicate
	if err := h.Make(ctx, &c); err != nil {
		return err
	}
	c.Kind = model.Complete
	c.Claim = c.Record
	c.Result = result
	if h.Fencer != nil {
		c.Kind = model.CompleteClaim
	}
	if err := h.Make(ctx, &c); err != nil {
		return err
	}
	return h.Make(ctx, duplicate)
}
