package report_test

import (
	"context"
	"encoding/json"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

// deadly is a store that ends the process when it completes a message of the first ten plans.
type deadly struct {
	model.Store
	end func()
}

func (d deadly) Complete(ctx context.Context, consumer, id string, now time.Time) error {
	if d.end != nil && strings.Contains(id, "700000") {
		d.end()
	}
	return d.Store.Complete(ctx, consumer, id, now)
}

// endings are ways in which a process dies before the kit can report anything.
func endings() map[string]func() {
	return map[string]func(){
		"exit":    func() { os.Exit(0) },
		"panic":   func() { go panic("in a goroutine of the store"); select {} },
		"timeout": func() { select {} }, // until go test ends the process
		"kill": func() {
			if self, err := os.FindProcess(os.Getpid()); err == nil {
				_ = self.Kill()
			}
			select {}
		},
	}
}

// The test starts its binary again with this variable, because the process dies.
const endOfProcess = "END_OF_PROCESS"

func TestDeadProcessLeavesItsPlan(t *testing.T) {
	testlevel.CI(t, "it runs tests in child processes")
	if end, isChild := os.LookupEnv(endOfProcess); isChild {
		scenarios.Test(t, scenarios.Harness{Name: "deadly", Open: scenarios.Shared(func() model.Store {
			return deadly{memory.New(memory.Options{}).Open(), endings()[end]}
		})}, scenarios.Only(scenarios.Stepped), scenarios.Seed(1))
		return
	}
	for end, out := range map[string]string{"exit": "", "panic": "runs", "timeout": "", "kill": "runs"} {
		t.Run(end, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			run := func(settings ...string) string {
				limit := "1m"
				if settings[0] == endOfProcess+"=timeout" {
					limit = "5s"
				}
				cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestDeadProcessLeavesItsPlan$", "-test.timeout="+limit, "-test.v")
				cmd.Dir = dir
				cmd.Env = append(os.Environ(), "TMPDIR="+dir, "EFFECTONCE_OUT="+out, "GOMAXPROCS=1") // one plan at a time
				cmd.Env = append(cmd.Env, settings...)
				output, _ := cmd.CombinedOutput() // a process may die with exit status 0
				return string(output)
			}
			died := run(endOfProcess + "=" + end)
			plan, r := deadRun(t, dir)
			if plan == "" || r.Verdict != checker.Inconclusive || !strings.Contains(r.Limit, "did not end") {
				t.Fatalf("plan %q, the report says %s, %s; the process printed\n%s", plan, r.Verdict, r.Limit, died)
			}
			if next := run(endOfProcess+"=", "EFFECTONCE_PLANS=50"); !strings.Contains(next, "EFFECTONCE_PLAN="+plan+" ") {
				t.Errorf("the next run does not name %s:\n%s", plan, next)
			}
			if third := run(endOfProcess+"=", "EFFECTONCE_PLANS=50"); strings.Contains(third, plan) {
				t.Errorf("the run after the next one names the plan again:\n%s", third)
			}
			if end == "timeout" {
				return
			}
			if again := run(endOfProcess+"="+end, "EFFECTONCE_PLAN="+plan); strings.Contains(again, "--- ") {
				t.Errorf("the process survived the plan that had ended it:\n%s", again)
			}
		})
	}
}

// deadRun finds what a dead process has left: the file with its plan, and its report.
func deadRun(t *testing.T, dir string) (plan string, r checker.Report) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		switch d.Name() {
		case "running-plan-1.txt":
			plan = path
		case "report.json":
			text, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			return json.Unmarshal(text, &r)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return plan, r
}
