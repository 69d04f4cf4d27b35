package playscenes

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// fickle passes alone. Side by side, its first scene fails in the first rounds.
type fickle struct {
	Player
	failure Outcome
	rounds  int
}

func passOf(one Scene) Outcome {
	return Outcome{Scene: one, Log: &deliverylog.Log{}, Report: checker.Report{Verdict: checker.Pass}}
}

func (f *fickle) PlayAlone(_ context.Context, one Scene, _ Shortcuts) (*Outcome, error) {
	return new(passOf(one)), nil
}

func (f *fickle) Play(_ context.Context, all []Scene) (outcomes []Outcome, _ error) {
	for _, one := range all {
		outcomes = append(outcomes, passOf(one))
	}
	if f.rounds--; f.rounds >= 0 {
		outcomes[0] = f.failure
		outcomes[0].Scene = all[0]
	}
	return outcomes, nil
}

func violating(id model.InvariantID, steps ...deliverylog.Step) Outcome {
	l := &deliverylog.Log{Lease: time.Second}
	for _, step := range steps {
		l.Events = append(l.Events, deliverylog.Event{What: step})
	}
	return Outcome{Log: l, Report: checker.Report{Verdict: checker.Violated, Reasons: []checker.Reason{{Invariant: id, Sentence: "It went wrong."}}}}
}

func TestViolationThatDoesNotRecurNeverVanishes(t *testing.T) {
	const partial = checker.Verdict("partial")
	stuck, late := violating(model.EveryMessageEnds), violating(model.AtMostOneEffect, deliverylog.RenewsClaims)
	for name, c := range map[string]struct {
		failure Outcome
		beside  bool
		rounds  int
		pause   time.Duration
		want    checker.Verdict
	}{
		"doubled":                            {failure: violating(model.AtMostOneEffect), rounds: 1, want: checker.Violated},
		"doubled during a pause":             {failure: violating(model.AtMostOneEffect), rounds: 1, pause: time.Second, want: checker.Violated},
		"out of order":                       {failure: violating(model.KeyOrderKept), rounds: 1, want: checker.Violated},
		"acknowledged without its effect":    {failure: violating(model.NoLostEffect), rounds: 1, want: checker.Violated},
		"missing in a loop without offsets":  {failure: violating(model.NoLostEffect, deliverylog.NeverCommits), rounds: 1, want: checker.Inconclusive},
		"missing in a relay":                 {failure: violating(model.NoLostEffect, deliverylog.RelayTested), rounds: 1, want: checker.Inconclusive},
		"stuck":                              {failure: stuck, rounds: 1, want: checker.Inconclusive},
		"stuck during a short pause":         {failure: stuck, rounds: 1, pause: time.Second / 5, want: checker.Inconclusive},
		"stuck during a long pause":          {failure: stuck, rounds: 1, pause: time.Second / 4, want: partial},
		"a late heartbeat":                   {failure: late, rounds: 1, want: checker.Inconclusive},
		"a late heartbeat during a pause":    {failure: late, rounds: 1, pause: time.Second, want: partial},
		"stuck beside others, once":          {failure: stuck, beside: true, rounds: 1, want: partial},
		"stuck beside others, again":         {failure: stuck, beside: true, rounds: 2, want: checker.Pass},
		"stuck again, with nothing to share": {failure: stuck, rounds: 2, want: checker.Inconclusive},
	} {
		now := time.Now()
		c.failure.Shortcuts, c.failure.began, c.failure.ended = Parallel.If(c.beside), now.Add(-time.Minute), now
		s := &Series{Player: &fickle{failure: c.failure, rounds: c.rounds}, Config: &config.Config{}, AtOnce: 2}
		s.Begin()
		s.Pauses.Note(now.Add(-2*time.Minute), time.Minute) // before the plan
		s.Pauses.Note(now.Add(-time.Second), c.pause)
		failed, err := s.playScenes(t.Context(), [][]Scene{{{Title: "one"}, {Title: "other"}}}, WaitsInPlace)
		got := checker.Pass
		if failed != nil {
			got = failed.Report.Verdict
		} else if slices.ContainsFunc(s.pass().Doubts, func(doubt string) bool { return strings.HasPrefix(doubt, "It went wrong.") }) {
			got = partial
		}
		if err != nil || got != c.want || s.runsOneAtATime() != c.beside {
			t.Errorf("%s: %s, %v, one by one: %v; want %s", name, got, err, s.runsOneAtATime(), c.want)
		}
	}
}

func TestJobThatStaysUndoneOnceLeavesADoubt(t *testing.T) {
	for _, fault := range []deliverylog.Step{deliverylog.LateRequest, deliverylog.WorkerCrashed} {
		overdue := violating(model.NoLostEffect, fault, deliverylog.JobOverdue)
		overdue.Shortcuts = ParallelNamespaces
		s := &Series{Player: keeping{}, Config: &config.Config{}, Optional: ^NoShortcuts}
		s.Begin()
		if failed, err := s.Confirm(t.Context(), &overdue); failed != nil || err != nil || len(s.pass().Doubts) != 1 {
			t.Errorf("%s: %+v, %v, doubts %q", fault, failed, err, s.pass().Doubts)
		}
	}
}

// slowedDown passes each plan, apart from the scene with a bug.
type slowedDown struct {
	Player
	bugIn     string
	forbidden Shortcuts
	played    []string // the titles of the scenes, once the shortcut was forbidden
}

func (*slowedDown) Scenes() [][]Scene {
	p := planOf(plan.Handler, 1, "w1 deliver k1")
	return [][]Scene{{{Title: "first", Plan: p}}, {{Title: "second", Plan: p}}}
}

func (p *slowedDown) Forbid(some Shortcuts) { p.forbidden |= some }

func (p *slowedDown) Play(ctx context.Context, scenes []Scene) ([]Outcome, error) {
	if p.forbidden.Has(ParallelNamespaces) {
		p.played = append(p.played, scenes[0].Title)
	}
	o, err := p.PlayAlone(ctx, scenes[0], NoShortcuts)
	return []Outcome{*o}, err
}

func (p *slowedDown) PlayAlone(_ context.Context, scene Scene, _ Shortcuts) (*Outcome, error) {
	o := passOf(scene)
	if scene.Title == p.bugIn {
		o = violating(model.AtMostOneEffect)
		o.Scene = scene
	}
	return &o, nil
}

func TestTimeoutInALaneNeedsAllScenesAgain(t *testing.T) {
	for bugIn, wantPlayed := range map[string][]string{"none": {"first", "second", "slow"}, "second": {"first", "second"}} {
		player := &slowedDown{bugIn: bugIn}
		s := &Series{Player: player, Config: &config.Config{}, Optional: ^NoShortcuts}
		s.Begin()
		stuck := violating(model.EveryMessageEnds)
		stuck.Scene.Title = "slow"
		stuck.Shortcuts = ParallelNamespaces
		failure, err := s.Confirm(t.Context(), &stuck)
		if err != nil || (failure != nil) != (bugIn != "none") {
			t.Errorf("a bug in %s: %+v, %v", bugIn, failure, err)
		}
		if doubts := s.pass().Doubts; !slices.Equal(player.played, wantPlayed) || len(doubts) > 0 {
			t.Errorf("a bug in %s: played %q, with the doubts %q", bugIn, player.played, doubts)
		}
	}
}

// leavingOut leaves out each scene that it should play side by side.
type leavingOut struct{ slowedDown }

func (*leavingOut) Play(_ context.Context, scenes []Scene) ([]Outcome, error) {
	return []Outcome{{Scene: scenes[0]}}, nil
}

func TestLeftOutSceneIsNoControlRun(t *testing.T) {
	s := &Series{Player: &leavingOut{slowedDown{bugIn: "second"}}, Config: &config.Config{}, Optional: ^NoShortcuts}
	s.Begin()
	stuck := violating(model.EveryMessageEnds)
	stuck.Shortcuts = ParallelNamespaces
	if failure, err := s.Confirm(t.Context(), &stuck); failure == nil || err != nil {
		t.Errorf("%+v, %v; want the bug of the second scene", failure, err)
	}
}

func TestTimeoutLeavesADoubtIfTheTestEnds(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	s := &Series{Player: outOfTime{}, Config: &config.Config{}}
	s.Begin()
	if _, err := s.judgeSchedule(ctx, new(violating(model.EveryMessageEnds))); err == nil || len(s.pass().Doubts) != 1 {
		t.Errorf("%v, with the doubts %q", err, s.pass().Doubts)
	}
}

// worsening is stuck in its first round, and doubles an effect in the next one.
type worsening struct{ fickle }

func (w *worsening) Play(ctx context.Context, all []Scene) ([]Outcome, error) {
	defer func() { w.failure = violating(model.AtMostOneEffect) }()
	return w.fickle.Play(ctx, all)
}

func TestViolationInControlRunCounts(t *testing.T) {
	stuck := violating(model.EveryMessageEnds)
	stuck.Shortcuts = Parallel
	s := &Series{Player: &worsening{fickle{failure: stuck, rounds: 2}}, Config: &config.Config{}, AtOnce: 2}
	s.Begin()
	failed, err := s.playScenes(t.Context(), [][]Scene{{{Title: "one"}, {Title: "other"}}}, WaitsInPlace)
	if err != nil || failed == nil || !failed.IsProof() {
		t.Errorf("%+v, %v; want the doubled effect", failed, err)
	}
}

// controlled passes only if the server keeps its data.
type controlled struct {
	Player
	fails bool // even then
}

func (c controlled) PlayAlone(_ context.Context, one Scene, _ Shortcuts) (*Outcome, error) {
	if c.fails || one.Control != KeepsData {
		return new(violating(model.NoLostEffect)), nil
	}
	return new(passOf(one)), nil
}

func TestServerIsBlamedOnlyForLostData(t *testing.T) {
	const text = `effectonce deliveries 1
handler "h"
scene "the server crashed"
advice ""
seed 1
lease 1s
0s m1 delivery=1 w1 delivered
0s m1 delivery=1 w1 acknowledged
0s m1 delivery=1 w1 server-crashed
end 3
`
	for name, c := range map[string]struct {
		data         observe.AfterCrash
		controlFails bool
		want         checker.Verdict
		gaps, doubts int
	}{
		"the data is whole":             {data: observe.DataKept, want: checker.Violated},
		"a write is gone":               {data: observe.DataLost, want: checker.Pass, gaps: 1},
		"a row is gone":                 {data: observe.RowsLost, want: checker.Pass, doubts: 1},
		"the data cannot be read":       {data: observe.DataUnseen, want: checker.Pass, doubts: 1},
		"it also fails without a crash": {data: observe.DataLost, controlFails: true, want: checker.Violated},
	} {
		l, err := deliverylog.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		o := Judge(Named("handler", 1, l.Scene, "w1 deliver k1"), l, time.Now(), false, TitleOf(l))
		o.Crash = c.data
		err = (&Series{Player: controlled{fails: c.controlFails}}).controlCrash(t.Context(), o)
		if r := o.Report; err != nil || r.Verdict != c.want || len(r.Gaps) != c.gaps || len(r.Doubts) != c.doubts {
			t.Errorf("%s: %s, %v, gaps %q, doubts %q", name, r.Verdict, err, r.Gaps, r.Doubts)
		}
	}
}

func TestRiskOfQueueHidesNoLostRows(t *testing.T) {
	const text = `effectonce deliveries 1
handler "h"
scene "the server crashed"
advice ""
seed 1
lease 1s
0s m1 delivery=1 w1 delivered
0s m1 delivery=1 w1 acknowledged
0s m1 delivery=1001 w1 job-begins
0s m1 delivery=1001 w1 statement "RPOP jobs → a value"
0s m1 delivery=1 w1 server-crashed
0s m1 delivery=1001 w1 network-broken "the server has restarted"
0s m1 delivery=1 w1 risk-accepted "QueueLosesJob(\"jobs\")"
end 7
`
	for data, doubts := range map[observe.AfterCrash]int{observe.DataKept: 0, observe.RowsLost: 1} {
		l, err := deliverylog.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		o := Judge(Named("handler", 1, l.Scene, "w1 deliver k1"), l, time.Now(), false, TitleOf(l))
		o.Crash = data
		err = (&Series{Player: controlled{}}).controlCrash(t.Context(), o)
		if r := o.Report; err != nil || r.Verdict != checker.Pass || len(r.Doubts) != doubts {
			t.Errorf("%v: %s, %v, doubts %q", data, r.Verdict, err, r.Doubts)
		}
	}
}

func TestOnlyRedTestKeepsItsLanesAfterFailureByChance(t *testing.T) {
	for _, isRed := range []bool{false, true} {
		player := &slowedDown{bugIn: "none"}
		s := &Series{Player: player, Config: &config.Config{}, Optional: ^NoShortcuts, isGoingOn: isRed}
		s.Begin()
		doubled := violating(model.AtMostOneEffect)
		doubled.Shortcuts = ParallelNamespaces
		if _, err := s.Confirm(t.Context(), &doubled); err != nil {
			t.Fatal(err)
		}
		if keepsLanes := !player.forbidden.Has(ParallelNamespaces); keepsLanes != isRed {
			t.Errorf("red: %v; keeps its lanes: %v", isRed, keepsLanes)
		}
		if found := s.knownFindings(); len(found) != 1 || found[0].isConfirmed {
			t.Errorf("red: %v; want one unconfirmed finding, got %+v", isRed, found)
		}
	}
}
