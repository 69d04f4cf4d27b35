package jobs

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// ageingTest is a test whose data can be aged.
type ageingTest struct{ Test }

func (ageingTest) WhyNotAged() string { return "" }

func newProfile() *Profile {
	c := &config.Config{DeferredWork: 10 * time.Millisecond}
	return NewProfile(rig.New(&adapters.Harness{}, c, plan.Handler), ageingTest{})
}

func stopsOf(kinds ...string) (stops []stop) {
	for _, kind := range kinds {
		stops = append(stops, stop{kind: kind, isPrompt: true})
	}
	return stops
}

func TestOnlyCommonStopsAreKept(t *testing.T) {
	p := newProfile()
	p.addPoll("claim", false).interval = time.Second
	p.addPoll("beat", false).interval = time.Second
	earlier := stopsOf("claim", "beat", "beat", "beat", "beat", "work", "claim")
	later := stopsOf("claim", "rare timer", "beat", "beat", "beat", "beat", "work", "claim")
	p.keepCommonStops(earlier, cleanJobs{stops: later, ofFirst: 7})

	var kinds []string
	for _, s := range p.stops {
		kinds = append(kinds, s.kind)
	}
	if want := []string{"claim", "beat", "beat", "beat", "work", "claim"}; !slices.Equal(kinds, want) {
		t.Errorf("stops %q, want %q", kinds, want)
	}
	if p.stopsPerJob != 5 || p.claim != "claim" {
		t.Errorf("%d stops per job and the claim %q", p.stopsPerJob, p.claim)
	}
}

func TestPollThatMissedItsJobIsNoClaim(t *testing.T) {
	p := newProfile()
	p.addPoll("claim", false).interval = time.Second
	late := stopsOf("claim", "work")
	late[0].isPrompt = false
	if p.keepCommonStops(late, cleanJobs{stops: stopsOf("claim", "work"), ofFirst: 2}); p.KnowsClaim() {
		t.Error("an empty reply to that poll would count as an empty queue")
	}
}

// pauses is an execution without workers that notes each pause.
type pauses struct {
	Execution
	taken []time.Duration
}

func (*pauses) StartWorkers(context.Context, int) error { return nil }

func (x *pauses) LetTimePass(_ context.Context, d time.Duration) error {
	x.taken = append(x.taken, d)
	return nil
}

func TestSettleAgesUntilTheJobIsDone(t *testing.T) {
	const never = 100
	allSteps := []time.Duration{firstBackOff, firstBackOff, usualLease, longLease, firstBackOff}
	for name, c := range map[string]struct {
		steps      string
		doneAfter  int // pauses
		wantPauses []time.Duration
		isOverdue  bool
	}{
		"done at once":            {steps: "w1 deliver k1 fault=crash request=1"},
		"done after its lease":    {steps: "w1 deliver k1 fault=crash request=1", doneAfter: 3, wantPauses: allSteps[:3]},
		"never done":              {steps: "w1 deliver k1 fault=crash request=1", doneAfter: never, wantPauses: allSteps, isOverdue: true},
		"missing without a fault": {steps: "w1 deliver k1", doneAfter: never},
	} {
		p, x := newProfile(), &pauses{}
		tracker := p.Track(p.rig.NewRun(planOf(c.steps), nil), x, &observe.Messages{}, Mode{})
		overdue, err := tracker.Settle(t.Context(), func() (Progress, error) { return DoneIf(len(x.taken) >= c.doneAfter), nil })
		if err != nil || !slices.Equal(x.taken, c.wantPauses) || (overdue != "") != c.isOverdue {
			t.Errorf("%s: pauses %v, overdue %q, %v", name, x.taken, overdue, err)
		}
	}
}
