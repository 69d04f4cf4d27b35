package consume_test

import (
	"context"
	"database/sql"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/effectonce/effectonce/adapters/consume"
	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/model"
)

func TestCompletionIsRetried(t *testing.T) {
	unsent := model.NoEffect(errLink)
	db, err := sql.Open("pgx", "")
	must(t, err)
	must(t, db.Close())
	closed := db.Ping()

	for name, c := range map[string]struct {
		options  consume.Options
		failures []error // of the first tries
		tries    int
		outcome  model.Outcome
	}{
		"until it succeeds":            {failures: []error{errLink, unsent, unsent}, tries: 4, outcome: model.OK},
		"until the claim is lost":      {failures: []error{unsent, model.ErrFenced}, tries: 2, outcome: model.NotApplied},
		"until the input is refused":   {failures: []error{model.ErrRefused}, tries: 1, outcome: model.NotApplied},
		"until the client is closed":   {failures: []error{unsent, closed}, tries: 2, outcome: model.Unknown},
		"and an unknown outcome stays": {failures: []error{errLink, unsent, model.ErrFenced}, tries: 3, outcome: model.Unknown},
		"unless that is turned off":    {options: consume.Options{NoCompletionRetry: true}, failures: []error{unsent}, tries: 1, outcome: model.NotApplied},
	} {
		t.Run(name, func(t *testing.T) {
			s, calls := newFakeStore(), 0
			s.disturb = func(_ context.Context, op string, n int) (refuse, lose error) {
				if op == "complete-claim" && n <= len(c.failures) {
					return c.failures[n-1], nil
				}
				return nil, nil
			}
			_, err := newLoop(t, s, c.options).Deliver(t.Context(), "m", counted(&calls, nil))
			if model.OutcomeOf(err) != c.outcome {
				t.Errorf("the outcome of %v is %v, want %v", err, model.OutcomeOf(err), c.outcome)
			}
			if tries := s.count("complete-claim"); tries != c.tries || calls != 1 {
				t.Errorf("%d tries and %d calls of the handler, want %d and 1", tries, calls, c.tries)
			}
		})
	}
}

func TestRetriesEndWithFinishWithin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, began := newFakeStore(), time.Now()
		s.disturb = at("complete-claim", 0, errLink, nil)
		result, err := newLoop(t, s, consume.Options{}).Deliver(t.Context(), "m", working(0))
		want(t, result, err, model.ResultInFlight, consume.ErrUnrecorded, errLink)
		if took := time.Since(began); took != consume.DefaultFinish {
			t.Errorf("gave up after %v", took)
		}
	})
}

// A retry could complete the claim of a successor.
func TestUnfencedCompletionIsTriedOnce(t *testing.T) {
	s := newFakeStore()
	s.disturb = at("complete", 1, errLink, nil)
	result, err := newLoop(t, struct{ model.Store }{s}, consume.Options{}).Deliver(t.Context(), "m", working(0))
	want(t, result, err, model.ResultInFlight, consume.ErrUnrecorded)
}

// With an hour of retries, the test would time out.
func TestClosedStoreEndsRetries(t *testing.T) {
	for name, open := range map[string]func(*testing.T) shippedStore{"postgres": openPostgres, "redis": openRedis, "redisttl": openRedisTTL} {
		t.Run(name, func(t *testing.T) {
			s := open(t).store
			_, err := newLoop(t, s, consume.Options{FinishWithin: time.Hour}).Deliver(t.Context(), "m", func(context.Context, consume.Claim) error {
				if pg, isPostgres := s.(*postgres.Store); isPostgres {
					pg.Close()
					return nil
				}
				return s.(io.Closer).Close()
			})
			if model.OutcomeOf(err) != model.NotApplied || !strings.Contains(err.Error(), "closed") {
				t.Errorf("got %v, want the error of a closed client", err)
			}
		})
	}
}
