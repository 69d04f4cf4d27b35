package releases_test

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func stored(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name))
	must(t, err)
	return string(text)
}

// storedEntries splits the file of each release at its empty lines.
func storedEntries(t *testing.T, name string, releases ...string) (entries []string) {
	t.Helper()
	for _, release := range releases {
		text := strings.TrimSpace(stored(t, release+"/"+name))
		entries = append(entries, strings.Split(text, "\n\n")...)
	}
	return entries
}

// decoded reads a JSON file, and checks that T has kept each of its values.
func decoded[T any](t *testing.T, name string) (value T) {
	t.Helper()
	text := []byte(stored(t, name))
	must(t, json.Unmarshal(text, &value))
	again, err := json.Marshal(value)
	must(t, err)
	var before, after any
	must(t, json.Unmarshal(text, &before))
	must(t, json.Unmarshal(again, &after))
	wantKept(t, name, before, after)
	return value
}

// wantKept compares two JSON trees. The later one may have more fields.
func wantKept(t *testing.T, path string, before, after any) {
	t.Helper()
	fields, isObject := before.(map[string]any)
	items, isArray := before.([]any)
	keptFields, _ := after.(map[string]any)
	keptItems, _ := after.([]any)
	switch {
	case isObject:
		for name := range fields {
			wantKept(t, path+"."+name, fields[name], keptFields[name])
		}
	case isArray && len(items) == len(keptItems):
		for i := range items {
			wantKept(t, path, items[i], keptItems[i])
		}
	case !reflect.DeepEqual(before, after):
		t.Errorf("%s: %v became %v", path, before, after)
	}
}

// forgetful never writes DONE.
type forgetful struct{ model.Store }

func (forgetful) Complete(context.Context, string, string, time.Time) error { return nil }

func forgetfulHarness() scenarios.Harness {
	open := func() model.Store { return forgetful{memory.New(memory.Options{}).Open()} }
	return scenarios.Harness{Name: "forgetful", Contract: memory.Contract(), Open: scenarios.Shared(open)}
}

func TestStoredFailuresFailAgain(t *testing.T) {
	testlevel.CI(t, "it replays the stored failures of each release on real servers")
	store := func(*testing.T) scenarios.Harness { return forgetfulHarness() }
	withoutDedup := func(*testing.T) scenarios.Harness {
		return scenarios.InProcess(func() scenarios.Handler {
			return func(ctx context.Context, m scenarios.Message) error { return m.Apply(ctx) }
		})
	}
	both := []string{"plan.txt", "kept-plan.txt"}
	lateWorker := []scenarios.Option{scenarios.Accept(scenarios.LateWorker, "handlers time out first")}
	for _, c := range []struct {
		run     string
		plans   []string
		harness func(*testing.T) scenarios.Harness
		options []scenarios.Option
	}{
		{"285c3f7/store", []string{"plan.txt"}, store, nil},
		{"2a45bca/store", []string{"plan.txt", "../kept-plan.txt"}, store, nil},
		{"2a45bca/handler", []string{"plan.txt"}, withoutDedup, nil},
		{"d8dfd00/store", both, store, nil},
		{"d8dfd00/handler", both, looksFirst, nil},
		{"d8dfd00/loop", both, acksFirst, []scenarios.Option{scenarios.AtLeastOnce()}},
		{"d8dfd00/relay", both, publishesEarly, []scenarios.Option{scenarios.RecoversWithin(3 * time.Second)}},
		{"b2cd4b3/job", []string{"kept-plan.txt"}, takesJobFirst, []scenarios.Option{scenarios.DeferredWork(time.Second), scenarios.RecoversWithin(2 * time.Second)}},
		{"b2cd4b3/events", both, lastEventWins, []scenarios.Option{scenarios.Events("created", "paid"), scenarios.Expect("status", "paid")}},
		{"fdc246f7/commit", both, ignoresCommit, nil},
		{"fdc246f7/batch", []string{"plan.txt"}, readsFirstResult, nil},
		{"fdc246f7/pipeline", []string{"plan.txt"}, claimsInPipeline, nil},
		{"fdc246f7/findings", []string{"plan.txt"}, releasesByKey, nil},
		{"57d6024a/status", []string{"plan.txt"}, answersFirst, nil},
		{"57d6024a/deadline", both, grantsAfterTimeout, lateWorker},
		{"57d6024a/effect", []string{"plan.txt"}, completesTwice, lateWorker},
		{"357ec4e1/job", both, prunesLiveClaims, lateWorker},
		{"357ec4e1/busy", nil, nil, nil},
		{"af1a86c7/blocked", []string{"plan.txt"}, marksForEver, nil},
		{"af1a86c7/result", both, inventsResult, nil},
		{"af1a86c7/keys", both, foldsCase, nil},
		{"d9c26a98/gives-up", both, savesWithRequest, nil},
		{"d9c26a98/body", both, ignoresBody, []scenarios.Option{scenarios.KeepsApart(scenarios.OtherBody)}},
		{"baccaebc/timeout", both, takesTimeoutForSuccess, nil},
		{"baccaebc/open", []string{"plan.txt"}, claimsAfterTimeout, lateWorker},
		{"baccaebc/race", []string{"plan.txt"}, looksFirst, nil},
		{"baccaebc/blocked", []string{"plan.txt"}, marksForEver, nil},
		{"baccaebc/relay", nil, nil, nil},
	} {
		t.Run(c.run, func(t *testing.T) {
			then := decoded[checker.Report](t, c.run+"/report.json")
			wantAgain := func(now checker.Report, err error) {
				t.Helper()
				must(t, err)
				if now.Verdict != checker.Violated || now.Reasons[0].Invariant != then.Reasons[0].Invariant {
					t.Errorf("want %s again, got %s\n%s", then.Reasons[0].Invariant, now.Verdict, now.Explain())
				}
			}
			judged, err := judge.Text(stored(t, c.run+"/history.txt"))
			wantAgain(judged, err)
			if judged.History != then.History {
				t.Errorf("the history was read as\n%s", judged.History)
			}
			for _, plan := range c.plans {
				t.Setenv("EFFECTONCE_PLAN", filepath.Join("testdata", c.run, plan))
				wantAgain(scenarios.Explore(t.Context(), c.harness(t), c.options...))
			}
		})
	}
}

func verdictLine(r checker.Report) string {
	line := "# " + string(r.Verdict)
	for _, reason := range r.Reasons {
		line += " " + string(reason.Invariant)
	}
	return line
}

// The line before each log has the verdict and the invariants that its release found.
func TestStoredLogsKeepTheirVerdicts(t *testing.T) {
	for _, entry := range storedEntries(t, "logs.txt", "d8dfd00", "b2cd4b3", "fdc246f7", "57d6024a", "357ec4e1", "af1a86c7", "d9c26a98", "baccaebc") {
		then, text, _ := strings.Cut(entry+"\n", "\n")
		log, err := deliverylog.Parse(text)
		must(t, err)
		if now := verdictLine(judge.Deliveries(log)); now != then || log.Print() != text {
			t.Errorf("%s\nbecame\n%s\n%s", entry, now, log.Print())
		}
	}
}

// Each history has a word that its release added.
func TestStoredHistoriesKeepTheirVerdicts(t *testing.T) {
	for _, entry := range storedEntries(t, "histories.txt", "b2cd4b3", "fdc246f7", "57d6024a", "357ec4e1", "af1a86c7", "d9c26a98", "baccaebc") {
		then, text, _ := strings.Cut(entry+"\n", "\n")
		history, err := history.Parse(text)
		must(t, err)
		if now := verdictLine(stores.Check(history)); now != then || history.Print() != text {
			t.Errorf("%s\nbecame\n%s\n%s", entry, now, history.Print())
		}
	}
}

// The gate assesses each report anew, so a new demand would make a stored pass partial.
func TestStoredReportsKeepTheirCompleteness(t *testing.T) {
	for _, run := range []string{
		"b2cd4b3/complete", "b2cd4b3/partial", "b2cd4b3/process", "b2cd4b3/rare-fields",
		"fdc246f7/accepted", "fdc246f7/claims", "fdc246f7/queue", "fdc246f7/withdrawn",
		"57d6024a/partial", "57d6024a/skips/TestBoth/20261231-082229-mr3jixp3",
		"357ec4e1/file", "357ec4e1/repeat",
		"af1a86c7/wrapper", "af1a86c7/open", "af1a86c7/repeats",
		"d9c26a98/claims", "d9c26a98/silent", "d9c26a98/middleware",
		"baccaebc/token", "baccaebc/unsteady",
	} {
		then := decoded[checker.Report](t, run+"/report.json")
		now := then
		now.Assess()
		if now.Completeness != then.Completeness || len(now.Shortfalls) != len(then.Shortfalls) {
			t.Errorf("%s: %s %v\nbecame %s %v", run, then.Completeness, then.Shortfalls, now.Completeness, now.Shortfalls)
		}
	}
}

// A report keeps the log of a violation that does not count. That log alone must lead to the same result.
func TestStoredWithdrawnViolationStaysWithdrawn(t *testing.T) {
	then := decoded[checker.Report](t, "fdc246f7/withdrawn/report.json").Withdrawn[0]
	now, err := judge.Text(then.History)
	must(t, err)
	if now.Verdict != checker.Pass || len(now.Withdrawn) != 1 {
		t.Fatalf("want a pass with one withdrawn violation, got %s with %d", now.Verdict, len(now.Withdrawn))
	}
	if got := now.Withdrawn[0].Reason.Invariant; got != then.Reason.Invariant {
		t.Errorf("%s became %s", then.Reason.Invariant, got)
	}
}

func TestStoredExperimentsOpen(t *testing.T) {
	for _, release := range []string{"2a45bca", "d8dfd00", "baccaebc"} {
		e := decoded[scenarios.Experiment](t, release+"/experiment.json")
		if e.Messages != 200 || len(e.Wrong()) > 0 || !strings.Contains(e.String(), e.Rows[0].Semantics) {
			t.Errorf("%s: got\n%s", release, e)
		}
	}
}

func buildGate(t *testing.T) string {
	t.Helper()
	gate := filepath.Join(t.TempDir(), "gate")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", gate, "../gate").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return gate
}

func TestGateReadsStoredRuns(t *testing.T) {
	testlevel.CI(t, "it builds the gate")
	decoded[checker.Report](t, "2a45bca/pass/shard1/report.json")
	decoded[checker.Report](t, "d8dfd00/pass/shard1/report.json")
	gate := buildGate(t)
	for args, want := range map[string]string{
		"-complete=false -policy 2a45bca/gate.policy 2a45bca/pass": "1 report read; 1 pass. Exit code 0.",
		"-baseline 285c3f7/pass -fail-if-worse 2a45bca/pass":       "Nothing got worse",
		"-complete=false -policy d8dfd00/gate.policy d8dfd00/pass": "1 report read; 1 pass. Exit code 0.",
		"-baseline d8dfd00/pass -fail-if-worse d8dfd00/pass":       "Nothing got worse",
		"-complete=false d8dfd00":                                  "5 reports read; 1 pass, 4 violated. Exit code 1.",
		"-complete=false 2a45bca":                                  "3 reports read; 1 pass, 2 violated. Exit code 1.",
		"-complete=false -require memory,forgetful -min-plans 200 -promised NoLostEffect -allow-waiver NoEarlySteal 285c3f7": "2 reports read; 1 pass, 1 violated. Exit code 1.",

		"-policy b2cd4b3/gate.policy b2cd4b3/complete":               "1 report read; 1 pass. Exit code 0.",
		"-policy b2cd4b3/gate.policy b2cd4b3/partial":                "is a partial pass, but",
		"-baseline b2cd4b3/complete -fail-if-worse b2cd4b3/complete": "Nothing got worse",
		"-complete=false b2cd4b3":                                    "6 reports read; 3 pass, 3 violated. Exit code 1.",

		"-policy fdc246f7/gate.policy fdc246f7/claims":                 "1 report read; 1 pass. Exit code 0.",
		"-policy fdc246f7/gate.policy fdc246f7/accepted":               "accepts the risk ReleaseAfterComplete, but",
		"-policy fdc246f7/gate.policy fdc246f7/queue":                  "accepts the risk QueueLosesJob",
		"-baseline fdc246f7/accepted -fail-if-worse fdc246f7/accepted": "Nothing got worse",
		"-complete=false fdc246f7":                                     "8 reports read; 4 pass, 4 violated. Exit code 1.",

		// TestBoth wrote its report before it was skipped, so that report counts.
		"-forbid-skips=false -require TestBoth 57d6024a/skips":          "Exit code 0.",
		"-policy 57d6024a/gate.policy 57d6024a/skips":                   "Exit code 2.",
		"-forbid-skips 57d6024a/skips":                                  "shard 2/8 was skipped",
		"57d6024a/skips":                                                "EFFECTONCE_POSTGRES_DSN is not set",
		"-complete 57d6024a/partial":                                    "is a partial pass, but",
		"-baseline 57d6024a/partial -fail-if-worse 57d6024a/partial":    "Nothing got worse",
		"-complete=false -policy 57d6024a/gate.policy 57d6024a/partial": "1 report read; 1 pass. Exit code 0.",
		"-complete=false 57d6024a":                                      "5 reports read; 2 pass, 3 violated",

		"-policy 357ec4e1/gate.policy 357ec4e1/file":           "1 report read; 1 pass. Exit code 0.",
		"-policy 357ec4e1/gate.policy 357ec4e1/repeat":         "accepts the risk CrashRepeatsEffect, but",
		"-baseline 357ec4e1/file -fail-if-worse 357ec4e1/file": "Nothing got worse",
		"-complete=false 357ec4e1":                             "4 reports read; 2 pass, 2 violated",

		"-policy af1a86c7/gate.policy af1a86c7/open":                 "1 report read; 1 pass. Exit code 0.",
		"-policy af1a86c7/gate.policy af1a86c7/wrapper":              "accepts the risk LostAfterFailedWorkAndRace, but",
		"-promised AtMostOneEffect af1a86c7/open":                    "accepts the risk DoubledAfterStoreError, but",
		"-baseline af1a86c7/wrapper -fail-if-worse af1a86c7/wrapper": "Nothing got worse",
		"af1a86c7/wrapper": `accepted: "we mark first"`,
		"af1a86c7":         "6 reports read; 3 pass, 3 violated",
	} {
		cmd := exec.CommandContext(t.Context(), gate, strings.Fields(args)...)
		cmd.Dir = "testdata"
		if out, err := cmd.Output(); !strings.Contains(string(out), want) {
			t.Errorf("gate %s: %v, want %q:\n%s", args, err, want, out)
		}
	}
}
