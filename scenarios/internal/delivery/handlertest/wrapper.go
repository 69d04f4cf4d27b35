package handlertest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A wrapper is a handler whose work the kit supplies. That work returns a result, so the kit can see whose result a duplicate gets.

// wrapperTraits is what the kit has learned of a wrapper.
type wrapperTraits struct {
	isWrapper bool
	// replaysResults says that a plain duplicate gets a result. Then each call that returns no error needs one.
	replaysResults bool
}

type deliveryKey struct{}

// workResult says which call has done the work. It has a text and a number, because stores treat them differently.
type workResult struct {
	Order    string `json:"order"`
	Delivery int    `json:"delivery"`
}

// WrappedCall is one call of a wrapper.
type WrappedCall struct {
	delivery *delivery // nil: the wrapper runs in a loop, or outside a test of the kit
}

// CallOfWrapper takes the context that the handler got.
func CallOfWrapper(ctx context.Context) WrappedCall {
	d, _ := ctx.Value(deliveryKey{}).(*delivery)
	if d != nil {
		d.isOfWrapper.Store(true)
	}
	return WrappedCall{d}
}

// Result is what the work of this call returns.
func (c WrappedCall) Result() []byte {
	var result workResult
	if c.delivery != nil && c.delivery.step.Result == plan.EmptyBytes {
		return []byte{}
	}
	if c.delivery != nil {
		p := c.delivery.parts[0]
		result = workResult{Order: p.sent.Event, Delivery: p.number}
	}
	text, _ := json.Marshal(result) // it has only a string and an int
	return text
}

// Returned logs the result that the wrapper has returned without an error.
func (c WrappedCall) Returned(result []byte) {
	d := c.delivery
	if d == nil || d.execution.hasEmptyResult() {
		return
	}
	result = bytes.TrimSpace(result)
	if len(result) > 0 && string(result) != "null" {
		d.log(deliverylog.WrapperReturned, d.describeResult(result))
	} else if d.execution.suite.clean.replaysResults {
		d.log(deliverylog.WrapperReturned, "empty, although a plain duplicate gets one")
	}
}

// describeResult compares by value, because a column of JSON may change the spaces and the order of the fields.
func (d *delivery) describeResult(text []byte) string {
	var result workResult
	err := json.Unmarshal(text, &result)
	isOfSomeMessage := slices.ContainsFunc(d.execution.begunDeliveries(), func(other *delivery) bool {
		return other.parts[0].sent.Event == result.Order
	})
	switch {
	case err != nil || result.Delivery == 0 || !isOfSomeMessage:
		return fmt.Sprintf("%.60q, which no work of this plan has returned", text)
	case result.Order != d.parts[0].sent.Event:
		return "that of another message"
	}
	return fmt.Sprint(deliverylog.ResultOfDelivery, result.Delivery)
}

// learnResults finds out whether a wrapper gives a duplicate the result of the work.
func (s *suite) learnResults(ctx context.Context) error {
	if !s.clean.isWrapper || s.http.isMiddleware.Load() {
		return nil
	}
	return s.execute(ctx, planOf("w1 deliver k1; w2 deliver k1"), s.quickly(), func(_ context.Context, x *execution) error {
		s.clean.replaysResults = x.lastDelivery().did(deliverylog.WrapperReturned)
		return nil
	})
}

// emptyResult is for a wrapper that takes an empty result for "not done". A wrapper may also refuse whatever is not JSON. So the
// plan ends after its steps, and only a repeat of the work counts.
func (s messageWorkload) emptyResult() []playscenes.Scene {
	if !s.clean.isWrapper || s.Watches() {
		return nil
	}
	scene := newScene("the work returned an empty result, and the message came again", "w1 deliver k1 result=empty; w2 deliver k1").
		Showing(playscenes.In(1, deliverylog.Acknowledged), begins(2)).
		Unless("the wrapper does not store such a result", begins(1))
	return []playscenes.Scene{scene}
}

func (x *execution) hasEmptyResult() bool {
	return len(x.Plan.Steps) > 0 && x.Plan.Steps[0].Result == plan.EmptyBytes
}

// hasRefusedEmptyResult reports whether the first call has not stored its empty result as it stores others.
func (x *execution) hasRefusedEmptyResult() bool {
	if !x.hasEmptyResult() || len(x.begunDeliveries()) == 0 {
		return false
	}
	d := x.lastDelivery()
	hasFailed := func(stop *instance.Stop) bool { return stop.Reply.Failed && !stop.IsPreamble() }
	usual := slices.DeleteFunc(slices.Clone(x.suite.clean.requests), func(r request) bool { return r.isOccasional })
	mayNeedJSON := !x.suite.http.isMiddleware.Load() // a response without a body is an ordinary one
	hasSkippedSave := mayNeedJSON && len(d.Trace()) < len(usual)
	return !d.did(deliverylog.Acknowledged) || slices.ContainsFunc(d.Trace(), hasFailed) || hasSkippedSave
}

func (s *suite) describeWrapper() {
	switch {
	case !s.clean.isWrapper, s.http.isMiddleware.Load():
	case s.clean.replaysResults:
		s.Observe(s.Note(note.Caveat, "the result of each call was compared with that of the work"))
	default:
		s.UntestedAs("replayed results", "replayed results, because a plain duplicate gets none")
	}
}
