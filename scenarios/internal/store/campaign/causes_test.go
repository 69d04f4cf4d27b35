package campaign_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// liar is the memory store with bugs, by name.
type liar struct {
	*memory.Handle
	bugs []string
	*shared
}

// shared is what the handles of one namespace share.
type shared struct {
	space *memory.Space
	done  []string // completed messages, for "small cache"
	// For "stale commit", which writes one effect for each claim:
	claims []string
	twice  []model.Applied
}

func (l liar) has(bug string) bool { return slices.Contains(l.bugs, bug) }

func (l liar) Begin(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	r, claimed, err := l.Handle.Begin(ctx, consumer, id, l.noted(now), lease)
	switch at := slices.Index(l.done, consumer+id); {
	case err != nil:
	case l.has("small cache") && r.State == model.Done && at >= 0 && at < len(l.done)-2:
		return model.Record{State: model.Processing, Attempts: 1, LeaseUntil: now.Add(lease), UpdatedAt: now, Token: "9999999"}, true, nil
	case l.has("refusal counts an attempt") && !claimed:
		r.Attempts++
	case l.has("claim without a lease") && claimed:
		r.LeaseUntil = time.Time{}
	}
	return r, claimed, err
}

// noted is how the store keeps an instant. A column without a time zone keeps what the caller's clock on the wall shows.
func (l liar) noted(now time.Time) time.Time {
	if l.has("no time zone") {
		_, seconds := now.Zone()
		return now.Add(time.Duration(seconds) * time.Second)
	}
	return now
}

func (l liar) CommitEffect(ctx context.Context, consumer, id string, claim model.Record, now time.Time, e model.Effect) error {
	current, found, _ := l.Lookup(ctx, consumer, id)
	if of := consumer + id + claim.Token; l.has("stale commit") && found && current.State != model.Dead && claim.Token != "" {
		if claim.Token = current.Token; current.State == model.Done && !slices.Contains(l.claims, of) {
			l.twice = append(l.twice, model.Applied{Consumer: consumer, MessageID: id, Effect: e})
		}
		l.claims = append(l.claims, of)
	}
	err := l.Handle.CommitEffect(ctx, consumer, id, claim, l.noted(now), e)
	if err == nil && !slices.Contains(l.done, consumer+id) {
		l.done = append(l.done, consumer+id)
	}
	return err
}

func lying(bugs ...string) adapters.Harness {
	spaces := adapters.PerNamespace(func() *shared { return &shared{space: memory.New(memory.Options{})} })
	return adapters.Harness{
		Name: strings.Join(bugs, ", "), Drop: spaces.Drop,
		Open: func(_ context.Context, env adapters.Env) (model.Store, error) {
			s := spaces.Get(env.Namespace)
			return liar{s.space.Open(), bugs, s}, nil
		},
		Effects: func(_ context.Context, namespace string) ([]model.Applied, error) {
			s := spaces.Get(namespace)
			return append(s.space.Effects(), s.twice...), nil
		},
	}
}

// Each failure names the cause, and shows what it leads to.
func TestFailureNamesItsCause(t *testing.T) {
	testlevel.CI(t, "it runs whole tests of stores")
	for _, c := range []struct {
		bugs    []string
		reasons []model.InvariantID
		want    []string
	}{
		{[]string{"claim without a lease"}, []model.InvariantID{model.TypedAnswers}, []string{"reported no lease-until instead of 30s"}},
		{[]string{"stale commit"}, []model.InvariantID{model.StaleClaimRefused}, []string{"its claim was stale", "The message had 2 effects, from #3 and #4"}},
		{[]string{"small cache"}, []model.InvariantID{model.DoneStaysDone}, []string{"This needs the calls for 2 other messages"}},
	} {
		t.Run(strings.Join(c.bugs, " and "), func(t *testing.T) {
			r := testharness.Explore(t, lying(c.bugs...), scenarios.Only(scenarios.Stepped), scenarios.Seed(1), scenarios.Duration(time.Minute), scenarios.Budget(time.Minute))
			var got []model.InvariantID
			for _, reason := range r.Reasons {
				got = append(got, reason.Invariant)
			}
			if r.Verdict != checker.Violated || !slices.Equal(got, c.reasons) {
				t.Fatalf("%s %v, want %v\n%s\n%s", r.Verdict, got, c.reasons, r.Explain(), r.Plan)
			}
			for _, want := range c.want {
				if !strings.Contains(testharness.Unwrapped(r.Explain()), want) {
					t.Errorf("no %q in\n%s\n%s", want, r.Explain(), r.Plan)
				}
			}
		})
	}
}

// Both bugs need a second worker, and the wrong count of attempts shows first.
func TestWrongAnswerHidesNoHarm(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a store")
	h := lying("refusal counts an attempt", "stale commit")
	r, err := scenarios.Explore(t.Context(), h, scenarios.Only(scenarios.Handwritten, scenarios.Stepped), scenarios.Seed(1), scenarios.Budget(time.Minute))
	testharness.Must(t, err)
	var got []model.InvariantID
	for _, f := range r.Findings {
		got = append(got, f.Invariant)
	}
	if want := []model.InvariantID{model.AttemptsCountClaims, model.StaleClaimRefused}; !slices.Equal(slices.Compact(got), want) {
		t.Errorf("the findings are %v, want %v\n%s", got, want, r.Explain())
	}
}

// One bug can look like several causes: wrong instants, and leases and windows that end at another time. Whichever is
// reported must be what the user sees when the plan runs again.
func TestReportedCauseIsSeenAgain(t *testing.T) {
	for _, seed := range []uint64{70, 98, 183} { // with most other seeds, one plan shows all causes
		r := testharness.Explore(t, lying("no time zone"), scenarios.Only(scenarios.Stepped), scenarios.Seed(seed))
		if r.Verdict != checker.Violated || r.Replay != "5 of 5" {
			t.Errorf("seed %d: %s, failed again %s\n%s\n%s", seed, r.Verdict, r.Replay, r.Explain(), r.Plan)
		}
	}
}
