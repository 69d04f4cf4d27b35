package checker_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
)

// barelyComplete has exactly the least work of a store on a server, or in memory.
func barelyComplete(inProcess bool) *checker.Report {
	r := &checker.Report{
		Verdict: checker.Pass, HandWritten: []string{"duplicate", "sweep"}, Reached: map[string]int{"taken over": 1, "overlapped": 1},
		RandomPlans: map[string]int{"stepped": 300, "concurrent": 60},
		Scope: &checker.Scope{
			InProcess: inProcess, HandWritten: []string{"duplicate", "sweep"}, Situations: map[string]string{"taken over": "stepped", "overlapped": "concurrent"},
			FaultClasses: []string{"network", "request", "worker-crash", "window", "broker", "server-crash"}, OfServer: []string{"server-crash"},
		},
	}
	if inProcess {
		r.Lockstep = &checker.Lockstep{Pairs: 2, Least: checker.EnoughOverlaps}
	} else {
		r.Search = &checker.Search{Completed: &checker.SearchBound{Preemptions: 1, Faults: 1}}
		r.Scope.Toxics, r.Toxics = []string{"latency", "reset"}, map[string]int{"latency": 1, "reset": 1}
	}
	for i, class := range r.Scope.FaultClasses {
		for _, mode := range []string{"committed", "unique-key", "unguarded"} {
			c := checker.MatrixCell{FaultClass: class, EffectMode: mode, Guaranteed: mode != "unguarded", Plans: 1, Faults: 1, Once: 1}
			if inProcess && c.Guaranteed && class != "server-crash" || mode == "committed" && i < 4 {
				c.Once = checker.EnoughMessages
			}
			r.Matrix = append(r.Matrix, c)
		}
	}
	return r
}

// removal takes one witness away. want is a part of the shortfall.
type removal struct {
	want   string
	remove func(*checker.Report)
}

func removals(r *checker.Report) []removal {
	all := []removal{
		{`such as "sweep"`, func(r *checker.Report) { r.HandWritten = r.HandWritten[:1] }},
		{"shortened", func(r *checker.Report) { r.Scope.Shortened = true }},
		{"a TTL of at most 10s", func(r *checker.Report) { r.Scope.TTLAbove = "10s" }},
		{"the lease is as long", func(r *checker.Report) { r.Scope.LeaseFillsWindow = true }},
		{"an entry in owners", func(r *checker.Report) { r.Scope.Grows = "owners" }},
		{"late worker", func(r *checker.Report) { r.Scope.LateOwnersOpen = true }},
		{"299 of 300", func(r *checker.Report) { r.RandomPlans["stepped"]-- }},
		{"59 of 60", func(r *checker.Report) { r.RandomPlans["concurrent"]-- }},
	}
	for name := range r.Reached {
		all = append(all, removal{name, func(r *checker.Report) { delete(r.Reached, name) }})
	}
	for name := range r.Toxics {
		all = append(all, removal{name, func(r *checker.Report) { r.Toxics[name] = 0 }})
	}
	for i, c := range r.Matrix {
		if c.Once == checker.EnoughMessages {
			all = append(all, removal{"199 of 200 messages had their effect under the class " + c.FaultClass, func(r *checker.Report) { r.Matrix[i].Once-- }})
		}
		if c.EffectMode == "committed" {
			all = append(all, removal{"no fault of the class " + c.FaultClass, func(r *checker.Report) {
				r.Matrix[i].Faults, r.Matrix[i+1].Faults, r.Matrix[i+2].Faults = 0, 0, 0
			}})
		}
	}
	if r.Scope.InProcess {
		return append(all, removal{"no forced race", func(r *checker.Report) { r.Lockstep = nil }}, removal{"399 of 400", func(r *checker.Report) { r.Lockstep.Least-- }})
	}
	return append(all, removal{"did not run", func(r *checker.Report) { r.Search = nil }},
		removal{"1 preemption, 1 fault", func(r *checker.Report) { r.Search.Completed = nil }},
		removal{"1 preemption, 1 fault", func(r *checker.Report) { r.Search.Completed = &checker.SearchBound{Preemptions: 2} }})
}

func TestEachMissingWitnessMakesPassPartial(t *testing.T) {
	for _, inProcess := range []bool{false, true} {
		whole := barelyComplete(inProcess)
		if whole.Assess(); whole.Completeness != checker.Complete {
			t.Fatalf("%+v", whole.Shortfalls)
		}
		for _, c := range removals(whole) {
			r := barelyComplete(inProcess)
			c.remove(r)
			if r.Assess(); r.Completeness != checker.Partial || len(r.Shortfalls) != 1 || !strings.Contains(r.Shortfalls[0].What, c.want) {
				t.Errorf("want only %q, got %s %+v", c.want, r.Completeness, r.Shortfalls)
			}
		}
	}
}

func TestRowsDependOnTheStore(t *testing.T) {
	for want, change := range map[string]func(*checker.Report){
		"real time: complete": func(r *checker.Report) {
			r.Scope.RealTime, r.RandomPlans = true, map[string]int{"stepped": 100, "concurrent": 20}
		},
		"refuses each late owner: complete": func(r *checker.Report) { r.Scope.LateOwnersOpen, r.Counts.CompletedByOthers = true, 5 },
		"older release: ":                   func(r *checker.Report) { r.Scope, r.Completeness = nil, checker.Complete },
		"violated: ":                        func(r *checker.Report) { r.Verdict = checker.Violated },
	} {
		r := barelyComplete(false)
		change(r)
		r.Assess()
		if name, _, _ := strings.Cut(want, ":"); fmt.Sprint(name, ": ", r.Completeness) != want {
			t.Errorf("%s %+v, want %s", r.Completeness, r.Shortfalls, want)
		}
	}
}
