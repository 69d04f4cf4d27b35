package handlertest

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// Serve calls the handler of a webhook. If the request has the context of a delivery, the log gets the response's status.
func Serve(h http.Handler, r *http.Request) *httptest.ResponseRecorder {
	recorder := httptest.NewRecorder()
	status, isDelivery := r.Context().Value(statusKey{}).(*httpStatus)
	if !isDelivery {
		h.ServeHTTP(recorder, r)
		return recorder
	}
	var w http.ResponseWriter = recorder
	if status.notesFirstWrite {
		w = &statusWriter{ResponseRecorder: recorder, status: status, outerCallers: len(status.worker.CallersHere())}
	}
	h.ServeHTTP(w, r)
	status.code.Store(int32(recorder.Code))
	return recorder
}

type statusKey struct{}

// httpStatus is the status with which a webhook has answered one delivery.
type httpStatus struct {
	worker *instance.Instance
	// notesFirstWrite is for the text of a failure. A test that passes keeps the plain recorder, because it may assert that type.
	notesFirstWrite bool
	code            atomic.Int32                   // 0: the handler is no webhook
	firstWrite      atomic.Pointer[instance.Event] // nil: the webhook wrote nothing, or that is not noted
}

// statusWriter notes the first write to a response, because that fixes the status.
type statusWriter struct {
	*httptest.ResponseRecorder
	status       *httpStatus
	outerCallers int // the user's lines that have called the webhook
}

func (w *statusWriter) noteWrite() {
	callers := w.status.worker.CallersHere()
	inWebhook := callers[:max(0, len(callers)-w.outerCallers)]
	w.status.firstWrite.CompareAndSwap(nil, &instance.Event{At: time.Now(), What: deliverylog.StatusWritten, Sent: callsite.Sent{Callers: inWebhook}})
}

func (w *statusWriter) WriteHeader(code int) {
	w.noteWrite()
	w.ResponseRecorder.WriteHeader(code)
}

func (w *statusWriter) Write(b []byte) (int, error) {
	w.noteWrite()
	return w.ResponseRecorder.Write(b)
}

func (w *statusWriter) WriteString(s string) (int, error) {
	w.noteWrite()
	return w.ResponseRecorder.WriteString(s)
}

func (w *statusWriter) Flush() {
	w.noteWrite()
	w.ResponseRecorder.Flush()
}

// withStatus returns the context for the handler. It also wraps returned, so that the logged event gets the HTTP status.
func (d *delivery) withStatus(ctx context.Context, returned func(error)) (context.Context, func(error)) {
	s := d.execution.suite
	isReplay := s.Config.Plan != ""
	status := &httpStatus{worker: d.consumer.Instance, notesFirstWrite: isReplay || s.habits.hasViolated.Load()}
	d.status = status
	return context.WithValue(ctx, statusKey{}, status), func(err error) {
		returned(err)
		if code := int(status.code.Load()); code != 0 {
			d.logStatus(code)
			d.logEarlyStatus(code, status.firstWrite.Load())
		}
	}
}

// responsesGap matters for an endpoint with an Idempotency-Key, which may replay the response of another key.
const responsesGap = "the responses, which are not compared. If a duplicate must get the first response, test the dedup code with scenarios.Middleware, or its store with Call.Replay"

const sharedKeysGap = "the same key from another user, or on another route"

func (d *delivery) logStatus(status int) {
	x, p := d.execution, d.parts[0]
	if !x.suite.http.isMiddleware.Load() {
		x.suite.NotChecked(x.suite.Note(note.Untested, responsesGap), sharedKeysGap)
	}
	x.Mu.Lock()
	defer x.Mu.Unlock()
	for i, e := range slices.Backward(x.Events) {
		isReturn := e.What == deliverylog.Acknowledged || e.What == deliverylog.HandlerError
		if isReturn && e.Message == p.message && e.Delivery == p.number {
			x.Events[i].Status = status
			return
		}
	}
}

// logEarlyStatus shows when the status was written, if the delivery sent a request after that.
func (d *delivery) logEarlyStatus(status int, written *instance.Event) {
	if written == nil || d.execution.suite.http.isMiddleware.Load() { // the kit's endpoint writes it after the work
		return
	}
	x, p := d.execution, d.parts[0]
	x.Mu.Lock()
	defer x.Mu.Unlock()
	isLaterRequest := func(e deliverylog.Event) bool {
		isOfDelivery := e.Message == p.message && e.Delivery == p.number
		return isOfDelivery && e.What == deliverylog.Statement && e.At > x.At(written.At)
	}
	if slices.ContainsFunc(x.Events, isLaterRequest) {
		written.Detail = strconv.Itoa(status)
		x.AddStop(deliverylog.Event{Message: p.message, Delivery: p.number, Worker: d.step.Worker}, *written)
	}
}
