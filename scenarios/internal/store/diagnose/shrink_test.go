package diagnose

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// runWithoutStore writes the history of a store that grants every claim, so that the second claim of a live message
// violates ExclusiveClaim.
func runWithoutStore(_ context.Context, p *plan.Plan, _ bool) (*run.Result, error) {
	h := &history.History{Store: "grants every claim", Epoch: model.InstantOf(plan.Epoch), Zones: p.Zones}
	r := &run.Result{History: h}
	now, moment, attempts := plan.Epoch, int64(0), map[model.Key]int{}
	for at, s := range p.Steps {
		if s.Verb == plan.ClockStep {
			now = now.Add(s.By)
		}
		if s.Verb != model.Begin {
			continue
		}
		o := history.Operation{
			ID: len(h.Operations) + 1, Worker: s.Worker, Handle: s.Worker, Kind: s.Verb, Key: p.Keys[s.Key-1],
			Now: model.InstantOf(now), Lease: s.Lease, Call: moment + 1, Return: moment + 2,
			Answer: history.Answer{Outcome: model.OK, Yes: true},
		}
		moment += 2
		attempts[o.Key]++
		o.Answer.SetRecord(model.Record{State: model.Processing, Attempts: attempts[o.Key], LeaseUntil: now.Add(s.Lease), UpdatedAt: now, Token: string(rune('a' + o.ID))})
		h.Operations = append(h.Operations, o)
		r.Steps = append(r.Steps, at)
	}
	return r, nil
}

func judging(runPlan func(context.Context, *plan.Plan, bool) (*run.Result, error)) func(context.Context, *plan.Plan, bool) (*Played, error) {
	return func(ctx context.Context, p *plan.Plan, fresh bool) (*Played, error) {
		r, err := runPlan(ctx, p, fresh)
		return &Played{Plan: p, Result: r, Judgement: r.Judge(&stores.Judge{})}, err
	}
}

func fail(t *testing.T, text string) *Failure {
	t.Helper()
	p, err := plan.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	r, _ := runWithoutStore(t.Context(), p, true)
	j := r.Judge(&stores.Judge{})
	if j.Verdict != checker.Violated {
		t.Fatalf("the plan does not fail: %s", j.Verdict)
	}
	return &Failure{Plan: p, Result: r, Judgement: j}
}

const longPlan = `effectonce plan 1
worker w1 zone=0
worker w2 zone=-18000
worker w3 zone=50400
key k1 "orders" "7000001-m1"
key k2 "orders" "7000001-m2"
w3 lookup k2
w1 begin k2 lease=1h0m0s
clock by=1.5s
w2 complete k2
w2 begin k1 lease=30s
w1 skew by=1s
clock by=2s
w3 begin k1 lease=10s fault=unseen
w1 lookup k1
w1 crash
w2 begin k2 lease=10s
end 11
`

func TestShrinkLeavesOnlyTheStepsThatFail(t *testing.T) {
	s := &Shrinker{Play: judging(runWithoutStore), Until: time.Now().Add(time.Minute)}
	small := s.Shrink(t.Context(), fail(t, longPlan))
	const want = "worker w1 zone=0\nkey k1 \"orders\" \"m1\"\nw1 begin k1 lease="
	text := small.Plan.Print()
	if len(small.Plan.Steps) != 2 || !strings.Contains(text, want) {
		t.Errorf("want two claims of one message by one worker, got\n%s", text)
	}
	if small.Judgement.Verdict != checker.Violated {
		t.Errorf("the small plan has the verdict %s", small.Judgement.Verdict)
	}
	if again := s.Replay(t.Context(), small); !again.AllFailed() || again.Runs != replays {
		t.Errorf("the small plan failed %v times", again)
	}
}

func TestShrinkEndsWhenItsTimeIsOver(t *testing.T) {
	runs := 0
	s := &Shrinker{Until: time.Now().Add(-time.Second), Play: judging(func(ctx context.Context, p *plan.Plan, fresh bool) (*run.Result, error) {
		runs++
		return runWithoutStore(ctx, p, fresh)
	})}
	f := fail(t, longPlan)
	if small := s.Shrink(t.Context(), f); len(small.Plan.Steps) != len(f.Plan.Steps) || runs > 2 { // two runs make the reason more exact
		t.Errorf("%d steps left of %d after %d runs, want none tried", len(small.Plan.Steps), len(f.Plan.Steps), runs)
	}
}

// withLease runs a plan on a store that grants a second claim only after the lease. A slow call passes that time, too.
func withLease(lease time.Duration, isSlow func(*plan.Plan) bool) func(context.Context, *plan.Plan, bool) (*run.Result, error) {
	return func(ctx context.Context, p *plan.Plan, fresh bool) (*run.Result, error) {
		slow := isSlow(p)
		if waits(p) < lease && !slow {
			p = plan.With(p, p.Steps[:1]) // one claim is right
		}
		r, err := runWithoutStore(ctx, p, fresh)
		for i := range r.History.Operations {
			o := &r.History.Operations[i]
			o.CalledAt, o.ReturnedAt = o.Now, o.Now
			if slow {
				o.CalledAt, o.ReturnedAt = o.Now.Add(time.Duration(i)*lease), o.Now.Add(time.Duration(i+1)*lease)
			}
		}
		return r, err
	}
}

func never(*plan.Plan) bool { return false }

// A plan that waits until the very end of a lease would fail only now and then.
func TestShrunkPlanDoesNotWaitUntilTheVeryEndOfLease(t *testing.T) {
	const lease, shortWhile = 150 * time.Millisecond, 90 * time.Millisecond
	s := &Shrinker{ShortWhile: shortWhile, Until: time.Now().Add(time.Minute), Play: judging(withLease(lease, never))}
	small := s.Shrink(t.Context(), fail(t, `effectonce plan 1
worker w1 zone=0
key k1 "orders" "m1"
w1 begin k1 lease=1s
clock by=69ms
w1 begin k1 lease=1s
clock by=150ms
w1 begin k1 lease=1s
end 5
`))
	if steps := small.Plan.Steps; len(steps) != 3 || steps[1].By < lease+shortWhile {
		t.Errorf("want two claims and a wait of at least %v between them, got\n%s", lease+shortWhile, small.Plan.Print())
	}
}

func TestShrunkPlanKeepsWaitThatSlowCallsReplace(t *testing.T) {
	const lease = 150 * time.Millisecond
	runs := map[string]int{}
	firstRunIsSlow := func(p *plan.Plan) bool {
		runs[p.Print()]++
		return runs[p.Print()] == 1
	}
	s := &Shrinker{ShortWhile: lease, Until: time.Now().Add(time.Minute), Play: judging(withLease(lease, firstRunIsSlow))}
	small := s.Shrink(t.Context(), fail(t, `effectonce plan 1
worker w1 zone=0
key k1 "orders" "m1"
w1 begin k1 lease=1s
clock by=300ms
w1 begin k1 lease=1s
end 3
`))
	if waits(small.Plan) < lease {
		t.Errorf("the plan lacks the wait that it needs:\n%s", small.Plan.Print())
	}
}

// The plan failed because its calls were slow. The small plan has to wait instead.
func TestShrunkPlanWaitsInsteadOfSlowCalls(t *testing.T) {
	const lease = 150 * time.Millisecond
	f := fail(t, `effectonce plan 1
worker w1 zone=0
key k1 "orders" "m1"
w1 begin k1 lease=1s
w1 begin k1 lease=1s
end 2
`)
	f.Result, _ = withLease(lease, func(*plan.Plan) bool { return true })(t.Context(), f.Plan, true)
	s := &Shrinker{ShortWhile: lease, Until: time.Now().Add(time.Minute), Play: judging(withLease(lease, never))}
	small := s.Shrink(t.Context(), f)
	if again := s.Replay(t.Context(), small); !again.AllFailed() {
		t.Errorf("failed again %v times:\n%s", again, small.Plan.Print())
	}
}
