package generate_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// breakableStore is the profile of a store to which every fault can happen.
func breakableStore() target.Profile {
	do := func(context.Context) error { return nil }
	p := target.NewProfile(target.Target{Harness: &adapters.Harness{Name: "h", Upstream: "127.0.0.1:1", Server: adapters.Server{
		Kill: do, Restart: do, Pause: do, Resume: do, Stop: do, Lag: do, Restore: do,
		Starve:   func(context.Context) (func(context.Context) error, error) { return do, nil },
		Failover: func(context.Context) (string, error) { return "", nil },
	}}}, target.Capabilities{})
	p.Prunes, p.CommitsEffects, p.DeadLetters, p.Releases = true, true, true, true
	return p
}

func TestSameSeedDrawsSameChaosPlan(t *testing.T) {
	p, again := generate.NewPlanner(breakableStore()), generate.NewPlanner(breakableStore())
	for _, class := range plan.FaultClasses() {
		for i := range 20 {
			if first, second := p.ChaosPlan(7, class, i).Print(), again.ChaosPlan(7, class, i).Print(); first != second {
				t.Fatalf("%s %d: drawn as\n%s\nand as\n%s", class, i, first, second)
			}
		}
	}
}

func TestPrintedChaosPlanParses(t *testing.T) {
	p := generate.NewPlanner(breakableStore())
	for _, class := range plan.FaultClasses() {
		for i := range 20 {
			pl := p.ChaosPlan(7, class, i)
			for _, text := range []string{pl.Print(), pl.OneLine()} {
				parsed, err := plan.Parse(text)
				if err != nil {
					t.Fatalf("%s %d: %v\n%s", class, i, err, text)
				}
				if parsed.Print() != pl.Print() {
					t.Fatalf("%s %d: parsed as\n%s\nwant\n%s", class, i, parsed.Print(), pl.Print())
				}
			}
		}
	}
}

func TestChaosPlansHaveAllFaults(t *testing.T) {
	if got, want := len(breakableStore().FaultClasses()), len(plan.FaultClasses()); got != want {
		t.Fatalf("%d of %d fault classes can be tried", got, want)
	}
	p, drawn := generate.NewPlanner(breakableStore()), map[plan.Fault]bool{}
	for _, class := range plan.FaultClasses() {
		for i := range 20 {
			for _, step := range p.ChaosPlan(7, class, i).Steps {
				drawn[step.Fault] = true
			}
		}
	}
	for _, fault := range slices.Concat(plan.RequestFaults(), plan.NetworkFaults(), []plan.Fault{
		plan.AckLost, plan.Duplicated, plan.Redelivered, plan.Crash, plan.CrashWithin, plan.Stall, plan.ContextCancelled,
		plan.HandlerFailed, plan.Poisoned, plan.EffectRequestLost, plan.EffectReplyLost,
		plan.ServerKilled, plan.ServerPaused, plan.ServerStopped, plan.ConnectionsExhausted, plan.ServerFailedOver,
		plan.ClockSkewed, plan.ClockFrozen, plan.ClockJumped, plan.PruneRuns, plan.Reordered,
	}) {
		if !drawn[fault] {
			t.Errorf("%s was never drawn", fault)
		}
	}
}

func TestInvalidChaosPlanIsRefused(t *testing.T) {
	valid := generate.NewPlanner(breakableStore()).ChaosPlan(1, plan.ClassAll, 0).Print()
	for name, c := range map[string]struct{ from, to, want string }{
		"no chaos line":       {"chaos class=all", "nothing class=all", "line"},
		"no class":            {"chaos class=all ", "chaos ", "want a class"},
		"unknown class":       {"class=all", "class=rain", "class"},
		"missing effect mode": {"effect k1 ", "# ", "line"},
		"unknown effect mode": {"effect k1 ", "effect k1 never-", "unknown effect mode"},
		"unknown fault":       {"fault=", "fault=un", "fault"},
		"other tier":          {"tier chaos", "tier concurrent", "chaos tier"},
	} {
		t.Run(name, func(t *testing.T) {
			text := strings.Replace(valid, c.from, c.to, 1)
			if text == valid {
				t.Fatalf("%q is not in the plan\n%s", c.from, valid)
			}
			if _, err := plan.Parse(text); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%v, want %q in it", err, c.want)
			}
		})
	}
}

// rapid's Example draws again after a panic, so a broken branch would never reach a plan, and no run would show that.
func TestNoDrawPanics(t *testing.T) {
	inbox := breakableStore()
	inbox.OneCall = model.ApplyOnce
	for _, p := range []target.Profile{breakableStore(), inbox} {
		for _, generator := range generate.NewPlanner(p).Generators() {
			rapid.Check(t, func(t *rapid.T) {
				if drawn := generator.Draw(t, "plan"); len(drawn.Keys) == 0 {
					t.Fatal("the plan has no message")
				}
			})
		}
	}
}
