package handlertest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// A middleware is a wrapper that speaks HTTP. This file has the two ends that the kit supplies: the client and the endpoint.

// Middleware returns the handler of one worker.
func Middleware(mount func(http.Handler) http.Handler, edits []func(*http.Request)) adapters.Handler {
	s := &httpServer{edits: edits}
	s.app = mount(http.HandlerFunc(s.endpoint))
	if s.app == nil {
		panic(OpenError{errors.New("the function of scenarios.Middleware has returned no http.Handler")})
	}
	return s.deliver
}

// httpServer is the kit's endpoint behind the user's middleware.
type httpServer struct {
	app   http.Handler
	edits []func(*http.Request)

	lastNumber atomic.Int64
	byNumber   sync.Map // the open exchanges that have an [exchangeHeader]
}

// exchange is one request with its response.
type exchange struct {
	delivery *delivery
	message  adapters.Message
	ctx      context.Context // of the client

	hasRun             atomic.Bool // the endpoint
	lostContext        atomic.Bool
	requestsAtWork     atomic.Int64 // how many requests the delivery had sent to its store when the endpoint returned
	requestsAtResponse int          // how many of the later ones had ended when the middleware returned
	request            string       // all that the middleware can see of it
	response           response
	firstWrite         *instance.Event // nil: the middleware wrote nothing, or that is not noted
}

type exchangeKey struct{}

// exchangeHeader leads the endpoint to its exchange if the router drops the context, as fiber's adaptor does. Other requests lack it,
// because a middleware may compare all headers of a duplicate.
const exchangeHeader = "X-Effectonce-Exchange"

// deliver is the client. It returns nil if the response acknowledges the request.
func (s *httpServer) deliver(ctx context.Context, m adapters.Message) error {
	d := CallOfWrapper(ctx).delivery
	if d == nil {
		return errors.New("scenarios.Middleware needs the test of a handler, and the context that the kit passes to it")
	}
	design := &d.execution.suite.http
	design.isMiddleware.Store(true)
	keys := d.keys()
	for {
		key := keys.current()
		e := s.send(ctx, d, m, key)
		switch {
		case ctx.Err() != nil:
			return errors.New("no response before it gave up")
		case e.hasRun.Load() || !design.isFinalFailure(e.response):
			return e.read()
		case !keys.replace(key):
			return e.response.asError()
		}
		d.log(deliverylog.KeyReplaced, "")
	}
}

func (s *httpServer) send(ctx context.Context, d *delivery, m adapters.Message, key string) *exchange {
	e := &exchange{delivery: d, message: m, ctx: ctx}
	requestCtx, cancel := context.WithCancel(context.WithValue(ctx, exchangeKey{}, e))
	defer cancel()
	r := d.content(m).request(requestCtx, key)
	r.RemoteAddr = d.remoteAddr()
	for _, edit := range s.edits {
		edit(r)
	}
	r.RequestURI = r.URL.RequestURI()
	e.request = fmt.Sprint(r.Method, r.RequestURI, r.Header, d.content(m).body)
	if !d.execution.suite.http.keepsContext {
		number := strconv.FormatInt(s.lastNumber.Add(1), 10)
		r.Header.Set(exchangeHeader, number)
		s.byNumber.Store(number, e)
		defer s.byNumber.Delete(number)
	}

	d.status.firstWrite.Store(nil)
	d.meet()
	recorder := Serve(withDeadlines(s.app), r)
	e.requestsAtResponse = e.requestsAfterWork()
	cancel() // as net/http does
	e.response = responseOf(recorder, key)
	e.firstWrite = d.status.firstWrite.Load()
	e.awaitLateSave()
	d.exchange.Store(e)
	return e
}

// requestContent is what a request has beside its key.
type requestContent struct{ method, path, user, body string }

func (c requestContent) request(ctx context.Context, key string) *http.Request {
	r := httptest.NewRequestWithContext(ctx, c.method, c.path, bytes.NewBufferString(c.body))
	r.Header.Set("Idempotency-Key", key)
	r.Header.Set("Authorization", "Bearer "+c.user)
	r.Header.Set("Content-Type", "application/json")
	return r
}

func (s *httpServer) endpoint(w http.ResponseWriter, r *http.Request) {
	if n, _ := io.Copy(io.Discard, r.Body); n == 0 && r.ContentLength > 0 {
		http.Error(w, "the endpoint has got an empty body; put the body back after you have read it", http.StatusBadRequest)
		return
	}
	if e, hasContext := r.Context().Value(exchangeKey{}).(*exchange); hasContext {
		e.work(r.Context(), w)
		return
	}
	found, isKnown := s.byNumber.Load(r.Header.Get(exchangeHeader))
	if !isKnown {
		http.Error(w, "the kit's endpoint needs the context or the headers of the kit's request", http.StatusInternalServerError)
		return
	}
	e := found.(*exchange)
	e.lostContext.Store(true)
	e.delivery.execution.suite.noteFiber(r)
	e.work(context.WithoutCancel(e.ctx), w)
}

func (e *exchange) work(ctx context.Context, w http.ResponseWriter) {
	d := e.delivery
	e.hasRun.Store(true)
	err := e.message.Apply(ctx)
	e.requestsAtWork.Store(int64(d.answeredRequests()))

	status := d.execution.suite.http.successStatus()
	body := receiptOf(d.parts[0])
	switch {
	case err != nil:
		status = http.StatusInternalServerError
		body = `{"error":"the work has failed"}`
	case d.execution.hasEmptyResult() && d.parts[0].number == 1:
		body = ""
	}
	w.Header().Set("Content-Type", "application/json")
	if err != nil || d.execution.Plan.Keys[d.parts[0].message-1].Consumer != withoutStatus {
		w.WriteHeader(status)
	}
	half := len(body) / 2 // an encoder or a template may write a body in parts
	_, _ = w.Write([]byte(body[:half]))
	_, _ = w.Write([]byte(body[half:]))
}

// read returns nil if the response acknowledges the request, and logs whose result a replay has.
func (e *exchange) read() error {
	d := e.delivery
	design := &d.execution.suite.http
	hadEffect := d.execution.happened(d.parts[0].message, deliverylog.EffectApplied)
	hasResult := e.response.hasReceipt() || hadEffect
	isReplay := !e.hasRun.Load() && design.replays && hasResult
	mayBeAboutOther := d.reusesKey() && !hadEffect // "finished" then refuses the request, because the other one has its key
	isFinished := !e.hasRun.Load() && !mayBeAboutOther && e.response.isLike(design.pattern)
	if !e.response.isSuccess() && !isFinished {
		return e.refusal()
	}
	if isReplay && !d.execution.hasEmptyResult() {
		returned := instance.Event{At: time.Now(), What: deliverylog.WrapperReturned, Detail: e.response.describeReplay(design.first, d.parts[0])}
		if e.firstWrite != nil {
			returned.Sent = e.firstWrite.Sent
		}
		d.execution.logSeen(d, d.parts[0], returned)
	}
	return nil
}

const quotedKeyHint = "The kit sends the key without quotes. If your middleware needs them, as the IETF's draft says, " +
	"add them with strconv.Quote in an edit function of scenarios.Middleware."

// refusal has a hint for the set-up error, which quotes it.
func (e *exchange) refusal() error {
	hasSucceeded := e.delivery.execution.suite.http.first.isSuccess()
	isMalformed := e.response.status == http.StatusBadRequest || e.response.status == http.StatusUnprocessableEntity
	if hasSucceeded || !isMalformed {
		return e.response.asError()
	}
	return fmt.Errorf("%w\n%s", e.response.asError(), quotedKeyHint)
}

// awaitLateSave keeps the delivery open for a middleware that saves after it has responded. That save then meets the faults of its
// delivery, and no ageing overtakes it.
func (e *exchange) awaitLateSave() {
	d := e.delivery
	save := d.execution.suite.http.lateSave
	if save.timeout == 0 || !e.hasRun.Load() {
		return
	}
	alive := d.consumer.Env.Alive
	for quietSince := time.Now(); time.Since(quietSince) < save.timeout && alive.Err() == nil; timeout.Pause(alive, time.Millisecond) {
		if d.HasOpenRequest() {
			quietSince = time.Now()
		} else if save.requests > 0 && e.requestsAfterWork() >= save.requests {
			return
		}
	}
}

func (e *exchange) requestsAfterWork() int {
	return e.delivery.answeredRequests() - int(e.requestsAtWork.Load())
}

func (d *delivery) answeredRequests() (n int) {
	for _, stop := range d.Trace() {
		if !stop.Reply.Failed && !stop.Reply.Lost && !stop.IsIncidental {
			n++
		}
	}
	return n
}
