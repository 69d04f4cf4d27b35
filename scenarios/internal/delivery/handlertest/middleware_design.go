package handlertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Right middlewares differ in what they answer. This file learns from plain requests what one does on purpose.

// httpDesign is what the kit has learned of a middleware. The zero value is how the client begins.
type httpDesign struct {
	isMiddleware atomic.Bool
	keepsContext bool // the endpoint gets the context of the request
	keeps        keptSuccess
	duplicateTraits
	lateSave      lateSave
	finalFailures []response // the failures of the endpoint that it replays
	reuses        []keyReuse // that the kit can try
}

// keptSuccess says which of the statuses 200 and 201 a middleware saves.
type keptSuccess int

const (
	eachSuccess keptSuccess = iota
	onlyOK
	onlyCreated
)

// duplicateTraits is what a middleware does with a duplicate of a finished request.
type duplicateTraits struct {
	first    response
	finished response // zero: the endpoint runs again
	pattern  response // is like each such answer
	replays  bool
	delay    time.Duration // until a duplicate got that answer; 0: the first one got it
}

// lateSave describes a save that comes after the response.
type lateSave struct {
	timeout  time.Duration // 0: the middleware saves before it responds
	requests int           // after the work; 0: they are unknown
}

const (
	// lateSaveTimeout is how long after its response a middleware may take to save.
	lateSaveTimeout = time.Second
	// lateSaveMargin is far more than a goroutine needs to send a request.
	lateSaveMargin    = 100 * time.Millisecond
	duplicateInterval = 50 * time.Millisecond
)

func (h *httpDesign) successStatus() int {
	if h.keeps == onlyOK {
		return http.StatusOK
	}
	return http.StatusCreated
}

func (h *httpDesign) isFinalFailure(r response) bool {
	return slices.ContainsFunc(h.finalFailures, r.isLike)
}

func (t duplicateTraits) isRemembered() bool { return t.finished != response{} }

func (t duplicateTraits) keepsMoreThan(other duplicateTraits) bool {
	if t.replays != other.replays {
		return t.replays
	}
	return t.isRemembered() && !other.isRemembered()
}

// learnMiddleware comes first, because the client needs its results to read a response.
func (s *suite) learnMiddleware(ctx context.Context, series *playscenes.Series) error {
	c := s.Config
	needsOwnEffects := s.Watches() || c.DeferredWork > 0
	needsOwnMessages := c.Events != nil || c.ResendsEvents
	switch {
	case !s.http.isMiddleware.Load() && c.KeptApart != nil:
		return s.Errorf("the option KeepsApart needs a handler of scenarios.Middleware")
	case !s.http.isMiddleware.Load() && c.OneUser:
		return s.Errorf("the option OneUser needs a handler of scenarios.Middleware")
	case !s.http.isMiddleware.Load():
		return nil
	case needsOwnEffects, needsOwnMessages:
		return s.Errorf("scenarios.Middleware has its own endpoint, so it takes no watch, Events, ResendsEvents or DeferredWork; use scenarios.Webhook")
	}
	c.RecoversPanics = !c.DiesOnPanic // as net/http does
	for _, learn := range []func(context.Context) error{
		s.learnContext, s.learnSuccess, s.learnLateSave, s.refuseErrorsWithOK, s.learnFinalFailures, s.learnReuses,
	} {
		if err := learn(ctx); err != nil {
			return err
		}
	}
	series.OfMiddleware = true
	if !s.http.keepsContext {
		s.LeaveUntried(model.Shutdown, "the request's context does not reach the endpoint")
	}
	s.describeDesign()
	return nil
}

// lastExchange is empty if the delivery has got no response.
func (d *delivery) lastExchange() *exchange { return cmp.Or(d.exchange.Load(), &exchange{}) }

func (s *suite) learnContext(ctx context.Context) error {
	return s.execute(ctx, planOf("w1 deliver k1"), s.quickly(), func(_ context.Context, x *execution) error {
		s.http.keepsContext = !x.lastDelivery().lastExchange().lostContext.Load()
		return nil
	})
}

// learnSuccess prefers 201, because that status shows a replay which forgets it.
func (s *suite) learnSuccess(ctx context.Context) error {
	s.http.keeps = onlyOK
	afterOK, err := s.askDuplicates(ctx)
	if err != nil {
		return err
	}
	s.http.keeps = eachSuccess
	afterCreated, err := s.askDuplicates(ctx)
	s.http.duplicateTraits = afterCreated
	switch {
	case afterOK.keepsMoreThan(afterCreated):
		s.http.keeps = onlyOK
		s.http.duplicateTraits = afterOK
	case afterCreated.keepsMoreThan(afterOK):
		s.http.keeps = onlyCreated
	}
	return err
}

// askDuplicates repeats a finished request until it gets a replay, or its answer has had the time to change.
func (s *suite) askDuplicates(ctx context.Context) (found duplicateTraits, err error) {
	var answers []response // one for each interval; zero: the endpoint has run
	err = s.execute(ctx, planOf("w1 deliver k1"), s.quickly(), func(ctx context.Context, x *execution) error {
		found.first = x.lastDelivery().lastExchange().response
		for waited := time.Duration(0); !found.replays && waited <= lateSaveTimeout; waited += duplicateInterval {
			timeout.Pause(ctx, min(waited, duplicateInterval))
			if err := x.extend(ctx, plan.Step{Worker: 1, Verb: model.Deliver, Key: 1}); err != nil {
				return err
			}
			e := x.lastDelivery().lastExchange()
			switch {
			case e.hasRun.Load() && found.isRemembered(): // a short record has expired
				return nil
			case e.hasRun.Load():
				answers = append(answers, response{})
				continue
			}
			answers = append(answers, e.response)
			found.replays = e.response.isReplayOf(found.first)
			found.pattern = e.response
			if !found.replays {
				found.pattern = e.response.commonTo(found.finished)
			}
			found.finished = e.response
		}
		return nil
	})
	if found.first.isSuccess() && found.finished.status >= http.StatusInternalServerError { // no client takes that for "done"
		return duplicateTraits{first: found.first}, err
	}
	found.delay = time.Duration(max(slices.IndexFunc(answers, found.pattern.isLike), 0)) * duplicateInterval
	return found, err
}

// learnLateSave also finds a save that is too quick for a duplicate to come before it.
func (s *suite) learnLateSave(ctx context.Context) error {
	patience := s.http.delay + lateSaveMargin
	s.http.lateSave.timeout = patience
	return s.execute(ctx, planOf("w1 deliver k1"), s.quickly(), func(_ context.Context, x *execution) error {
		e := x.lastDelivery().lastExchange()
		switch {
		case e.delivery != nil && e.requestsAfterWork() > e.requestsAtResponse:
			s.http.lateSave.requests = e.requestsAfterWork()
		case s.http.delay == 0:
			s.http.lateSave.timeout = 0
		}
		return nil
	})
}

// refuseErrorsWithOK looks at the middleware's own errors: for a request that is still at work, and for a store that fails.
func (s *suite) refuseErrorsWithOK(ctx context.Context) error {
	for _, steps := range []string{stalls + "; w2 deliver k1", "w1 deliver k1 fault=server-error request=1"} {
		var got *exchange
		err := s.execute(ctx, planOf(steps), s.quickly().forPurpose(probing), func(ctx context.Context, x *execution) (err error) {
			got = x.lastDelivery().lastExchange()
			for _, d := range x.running() {
				err = errors.Join(err, x.letGo(ctx, d, plan.NoFault))
			}
			return err
		})
		if err != nil {
			return err
		}
		if !got.hasRun.Load() && got.response.isOwnReport() && !got.response.isLike(s.http.pattern) {
			return s.Errorf("the middleware answered %v before the work was done, and the kit cannot tell whether a client tries again after that. "+
				"If your clients look at the status, answer 409 or 503. If they read the body, test it with scenarios.WebhookUntil", got.response)
		}
	}
	return nil
}

// learnFinalFailures also tries a panic, because the middleware may recover from it and save a 500 of its own.
func (s *suite) learnFinalFailures(ctx context.Context) error {
	var final []response
	for _, failure := range []plan.Fault{plan.EffectRequestLost, plan.Panic} {
		steps := fmt.Sprintf("w1 deliver k1 fault=%s point=before-effect; w1 deliver k1", failure)
		err := s.execute(ctx, planOf(steps), s.quickly().forPurpose(probing), func(_ context.Context, x *execution) error {
			failed := x.begunDeliveries()[0].lastExchange().response
			retry := x.lastDelivery().lastExchange()
			if failed.status >= http.StatusInternalServerError && !retry.hasRun.Load() && retry.response.isLike(failed) {
				final = append(final, failed)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	s.http.finalFailures = final
	return nil
}

func (s *suite) describeDesign() {
	h := &s.http
	say := func(choice string) { s.Observe(s.Note(note.Choice, choice)) }
	switch {
	case h.replays:
		say("a finished duplicate gets the first response, so each replay was compared with that")
	case h.isRemembered():
		say(fmt.Sprintf("a finished duplicate gets %v, so that answer acknowledges, and no response was compared", h.finished))
		blamesRequest := h.finished.status == http.StatusBadRequest || h.finished.status == http.StatusUnprocessableEntity
		s.QualifyIf(blamesRequest, rows.Redelivery, fmt.Sprintf("it gets a %d, which a client may take for a failure", h.finished.status))
	}
	switch h.keeps {
	case onlyOK:
		say("the middleware keeps a 200 but no 201, so the endpoint answered 200")
	case onlyCreated:
		say("the middleware keeps a 201 but no 200, so the endpoint always answered 201")
	}
	if h.finalFailures != nil {
		say("the middleware replays a 500, so the client went on with a new key")
	}
	s.UntestedAs("a 4xx, a large body", "an endpoint that answers 4xx, a large body, a write to the client that fails, "+
		"and other headers of a replay than its media type")
}
