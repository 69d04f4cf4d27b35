package handlertest

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios/internal/config"
)

// memory is a dedup table that all workers share.
type memory struct {
	mu   sync.Mutex
	done map[string]time.Time // until when a key is remembered
}

func (m *memory) knows(key string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Now().Before(m.done[key])
}

func (m *memory) remember(key string, d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.done[key] = time.Now().Add(d)
}

// foundIn runs a handler that asks and marks, and returns the first sentence of its failure.
func foundIn(t *testing.T, handle func(m *memory) adapters.Handler) string {
	t.Helper()
	shared := &memory{done: map[string]time.Time{}}
	r, err := run(t, handle(shared))
	if err != nil {
		t.Fatal(err)
	}
	if len(r.Reasons) == 0 {
		return ""
	}
	return r.Reasons[0].Wrong + ": " + r.Reasons[0].Sentence
}

func run(t *testing.T, handle adapters.Handler) (checker.Report, error) {
	h := &adapters.Harness{Name: "h", OpenHandler: func(context.Context, adapters.Env) (adapters.Handler, error) { return handle, nil }}
	return Run(t.Context(), h, &config.Config{Lease: 100 * time.Millisecond, LeaseIsKnown: true, Budget: time.Second}, func(checker.Report) {})
}

// once is a handler that is right except for its key and for how long it remembers a message.
func once(shared *memory, key func(adapters.Message) string, remembers time.Duration) adapters.Handler {
	return func(ctx context.Context, m adapters.Message) error {
		const claim = "claim "
		shared.mu.Lock()
		busy := time.Now().Before(shared.done[claim+key(m)])
		if !busy {
			shared.done[claim+key(m)] = time.Now().Add(100 * time.Millisecond)
		}
		shared.mu.Unlock()
		switch {
		case shared.knows(key(m)):
			return nil
		case busy:
			return context.DeadlineExceeded
		}
		if err := m.Apply(ctx); err != nil {
			return err
		}
		shared.remember(key(m), remembers)
		return nil
	}
}

func byID(m adapters.Message) string { return m.ID }

func TestScenesFindWrongKeyAndShortMemory(t *testing.T) {
	testlevel.Long(t, "it runs whole tests of handlers")
	for _, c := range []struct {
		name      string
		key       func(adapters.Message) string
		remembers time.Duration
		want      string
	}{
		{"right", byID, time.Hour, ""},
		{"content as the key", func(m adapters.Message) string { return string(m.Body) }, time.Hour, "LOST: When two messages had the same content"},
		{"remembered for a lease", byID, 100 * time.Millisecond, "DOUBLED: When the message came again later than a lease after it was done"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			got := foundIn(t, func(shared *memory) adapters.Handler { return once(shared, c.key, c.remembers) })
			if !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
				t.Errorf("found %q, want %q", got, c.want)
			}
		})
	}
}

// Five is a common limit of attempts, so a scene has to fail the effect more often than that.
func TestScenesFindHandlerThatGivesUp(t *testing.T) {
	shared := &memory{done: map[string]time.Time{}}
	givesUp := func(ctx context.Context, m adapters.Message) error {
		if shared.knows(m.ID) {
			return nil
		}
		if err := m.Apply(ctx); err != nil {
			for attempt := range 4 {
				if failure := fmt.Sprint(m.ID, " failed ", attempt); !shared.knows(failure) {
					shared.remember(failure, time.Hour)
					return err
				}
			}
		}
		shared.remember(m.ID, time.Hour) // also after the fifth failure
		return nil
	}
	h := &adapters.Harness{Name: "h", OpenHandler: func(context.Context, adapters.Env) (adapters.Handler, error) { return givesUp, nil }}
	c := &config.Config{Lease: 100 * time.Millisecond, LeaseIsKnown: true, Budget: time.Second, NoRandomPlans: true}
	c.OnlyScenes = regexp.MustCompile("^the effect failed six times")
	r, err := Run(t.Context(), h, c, func(checker.Report) {})
	if err != nil || len(r.Reasons) == 0 || r.Reasons[0].Wrong != "LOST" {
		t.Errorf("want a lost message, got %s, %v\n%s", r.Verdict, err, r.Explain())
	}
}

// The kit cannot see the work of a handler that never calls it. That is no lost message. A handler that works only when a message
// comes again loses one.
func TestHandlerWithoutCallIsRefused(t *testing.T) {
	r, err := run(t, func(context.Context, adapters.Message) error { return nil })
	if err == nil || !strings.Contains(err.Error(), "the test never called m.ApplyTx or m.Apply, so the kit cannot see your work") || r.Plan != "" {
		t.Errorf("%v, %s", err, r.Explain())
	}
	got := foundIn(t, func(shared *memory) adapters.Handler {
		return func(ctx context.Context, m adapters.Message) error {
			if isNew := !shared.knows(m.ID); isNew {
				shared.remember(m.ID, time.Hour)
				return nil
			}
			return m.Apply(ctx)
		}
	})
	if !strings.HasPrefix(got, "LOST: ") {
		t.Errorf("found %q in a handler that takes a new message for a duplicate", got)
	}
}
