package worker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// ContextOf returns the context for the call of a step.
func ContextOf(ctx context.Context, s *plan.Step) (context.Context, context.CancelFunc) {
	if s.Cancelled && s.TimedOut {
		return context.WithTimeout(ctx, 0)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout.OfCall)
	if s.Cancelled {
		cancel()
	}
	return ctx, cancel
}

// Call makes one call and fills in the answers. Several steps are the messages of one batch.
func (w *Worker) Call(ctx context.Context, steps []plan.Step, h *Handle, ops []history.Operation) error {
	if h.process != nil {
		return h.process.call(ctx, steps, ops)
	}
	h.alive.endWithin(&steps[0])
	defer h.alive.keep()
	ctx, failing := failEffects(ctx, steps, ops)
	var err error
	if len(steps) > 1 && h.Batcher != nil {
		err = deliverBatch(ctx, h, ops)
	}
	for i := range ops {
		if len(steps) == 1 || h.Batcher == nil {
			err = w.callStore(ctx, &steps[i], h, &ops[i])
		}
		a := &ops[i].Answer
		a.Outcome = h.target.OutcomeOf(err)
		if a.Outcome != model.OK {
			*a = history.Answer{Outcome: a.Outcome, Error: secrets.Hide(err.Error()), Refusal: RefusalOf(err)}
		}
	}
	for i, effect := range failing {
		ops[i].EffectFailed = effect.hasFailed()
	}
	return nil
}

// callStore calls the store's method. The answer is data; a panic of the store is not recovered.
func (w *Worker) callStore(ctx context.Context, s *plan.Step, h *Handle, o *history.Operation) error {
	now := w.clock.ForStore(o.Now).In(w.zone)
	c := h.spare.Swap(nil)
	if c == nil { // this is the first call, or another one has not returned yet
		c = new(target.Call)
	}
	*c = target.Call{
		Kind: o.Kind, Key: o.Key, Now: now, Lease: o.Lease, Nonce: o.Nonce, Reason: o.Reason, Effect: o.Effect, Delivery: o.Delivery,
	}
	c.OtherPayload = o.Payload > 1
	if o.HasResult {
		c.Result = []byte(o.Result)
	}
	switch o.Kind {
	case model.CompleteResult:
		c.Result = s.Result.Bytes()
	case model.Release:
		c.VisibleAt = w.clock.ForStore(o.VisibleAt).In(now.Location())
	case model.Prune:
		c.Before = w.clock.ForStore(o.Before).In(w.zone)
	}
	if o.Claim > 0 {
		presented, _ := w.presented(s)
		c.Claim = presented.record
	}
	w.Meeting.enter(w.Number)
	err := h.call(ctx, c)
	w.Meeting.exit()
	if err == nil {
		o.Answer = history.Answer{Yes: c.Yes, Count: c.Count, DeliveryResult: c.Delivered}
		o.Answer.SetRecord(c.Record)
	}
	h.spare.Store(c)
	return err
}

func deliverBatch(ctx context.Context, h *Handle, ops []history.Operation) error {
	batch := make([]model.Message, len(ops))
	for i := range ops {
		batch[i] = target.Message(ops[i].Key, ops[i].Delivery, ops[i].Effect)
	}
	results, err := h.Batcher.DeliverBatch(ctx, batch)
	switch {
	case err != nil:
		return err
	case len(results) != len(batch):
		return fmt.Errorf("the consumer answered %d results for %d messages", len(results), len(batch))
	}
	for i, r := range results {
		if !r.Known() {
			return fmt.Errorf("the consumer answered %v, which is not a result", r)
		}
		ops[i].Answer.DeliveryResult = r
	}
	return nil
}

// queryCanceled is the SQLSTATE of a Postgres whose statement_timeout ended a query.
const queryCanceled = "57014"

// RefusalOf classifies the error of a call.
func RefusalOf(err error) history.Refusal {
	var network net.Error
	var server interface{ SQLState() string }
	switch {
	case errors.Is(err, model.ErrFenced):
		return history.Fenced
	case errors.Is(err, model.ErrNotFound):
		return history.NotFound
	case errors.Is(err, model.ErrRefused):
		return history.Refused
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded), errors.As(err, &network) && network.Timeout(),
		errors.As(err, &server) && server.SQLState() == queryCanceled:
		return history.TimedOut
	}
	return history.Failed
}

// fencingToken is a claim's token as a number. A store without numeric tokens has the number of attempts instead.
func fencingToken(r model.Record) uint64 {
	if n, err := strconv.ParseUint(r.Token, 10, 64); err == nil {
		return n
	}
	return uint64(r.Attempts)
}
