package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// command is the path of the built gate. The tests run it as a process to see its exit code.
var command string

func TestMain(m *testing.M) {
	os.Exit(build(m))
}

func build(m *testing.M) int {
	dir, err := os.MkdirTemp("", "gate-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	command = filepath.Join(dir, "gate")
	if out, err := exec.Command("go", "build", "-o", command, ".").CombinedOutput(); err != nil {
		fmt.Fprintf(os.Stderr, "%v\n%s", err, out)
		return 1
	}
	return m.Run()
}

// allowPartial is for the reports that these tests make up. They have no scope, so none of them shows a complete pass.
const allowPartial = "-complete=false"

// gate runs the gate in a folder, and allows a partial pass.
func gate(t *testing.T, dir string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	return strictGate(t, dir, append([]string{allowPartial}, args...)...)
}

// strictGate runs the gate with no other flags than these.
func strictGate(t *testing.T, dir string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command, args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "GITHUB_ACTIONS=") // set where these tests run in CI
	var out, complaints strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &complaints
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), out.String(), complaints.String()
}

func passed(store string) checker.Report {
	return checker.Report{
		Schema: checker.Schema, Store: store, Test: "TestOf" + store, Scenario: "default", Verdict: checker.Pass, Seed: 7,
		Counts:  checker.Counts{Plans: 2400, Distinct: 2398, Operations: 74040, Claims: 22750, Takeovers: 8775, Faults: 347},
		Effects: checker.Effects{None: 289, Once: 2696},
		Reached: map[string]int{"redelivery met DONE": 2031},
	}
}

// handled returns the report of a message handler that passed. It has the name of its test.
func handled(test, scenario string) checker.Report {
	return checker.Report{
		Schema: checker.Schema, Store: test, Test: test, Package: "example.com/shop", Scenario: scenario, Verdict: checker.Pass, Seed: 7,
		Counts: checker.Counts{Plans: 47, Distinct: 47, Operations: 355, Faults: 82}, Effects: checker.Effects{Once: 270},
	}
}

// broken returns a report with a real violation.
func broken(t *testing.T, store string) checker.Report {
	t.Helper()
	text := `effectonce history 1
store "` + store + `"
scenario ""
seed 9
epoch 2024-03-01T12:00:00Z
contract
capabilities
op 1 w1/1 begin "orders" "m-1" now=0s lease=30s call=1 return=2 -> ok claimed state="PROCESSING" attempts=1 lease-until=30s updated-at=0s token="100"
op 2 w1/1 complete-claim "orders" "m-1" claim=#1 now=5s call=3 return=4 -> ok
op 3 w2/2 begin "orders" "m-1" now=40s lease=30s call=5 return=6 -> ok claimed state="PROCESSING" attempts=2 lease-until=1m10s updated-at=40s token="300"
end 3
`
	h, err := history.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	r := stores.Check(h)
	if r.Verdict != checker.Violated {
		t.Fatalf("a claim on a DONE message: %s, want violated", r.Verdict)
	}
	r.Replay, r.Plan = "5 of 5", "effectonce plan 1\nworker w1 zone=0\nend 1\n"
	r.RunAgain = "env EFFECTONCE_PLAN='effectonce plan 1; worker w1 zone=0; end 1' go test -count=1 -v -run '^TestShop$' example.com/shop"
	return r
}

func undecidedOf(store string) checker.Report {
	r := passed(store)
	r.Verdict, r.Limit = checker.Undecided, "the checker did not finish within 5s; raise Judge.Timeout"
	return r
}

func inconclusiveOf(store string) checker.Report {
	r := passed(store)
	r.Verdict, r.Limit = checker.Inconclusive, `no plan reached "prune removed"`
	r.MissedSituations = []string{"prune removed"}
	return r
}

func waiving(store string, i model.InvariantID) checker.Report {
	r := passed(store)
	r.Waivers = []checker.Waiver{{Invariant: i, Reason: "ticket 12", Until: time.Date(2031, 5, 1, 0, 0, 0, 0, time.UTC)}}
	r.Unchecked = []checker.UncheckedInvariant{{Invariant: i, Why: "waived: ticket 12"}}
	return r
}

// writeReports writes each report into its own folder, like a test run.
func writeReports(t *testing.T, reports ...checker.Report) string {
	t.Helper()
	dir := t.TempDir()
	for i, r := range reports {
		text, err := json.MarshalIndent(r, "", "  ")
		if err != nil {
			t.Fatal(err)
		}
		put(t, filepath.Join(dir, fmt.Sprintf("Test%d", i), reportFile), string(text)+"\n")
	}
	return dir
}

func put(t *testing.T, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}
