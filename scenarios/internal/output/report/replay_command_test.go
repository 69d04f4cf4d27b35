package report

import (
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
)

// There is one command for the plan and one for the seed. A stepped plan needs no worker processes.
func TestReplayCommandsUseWorkerProcesses(t *testing.T) {
	const asProcesses = "EFFECTONCE_WORKERS=process EFFECTONCE_"
	for tier, want := range map[string]int{"": 1, "tier concurrent; ": 2} {
		r := &checker.Report{Plan: "effectonce plan 1; " + tier + "worker w1 zone=0; end 0"}
		if text := moreCommands(r, &config.Config{Workers: config.Processes}); strings.Count(text, asProcesses) != want {
			t.Errorf("want %d commands with worker processes:\n%s", want, text)
		}
		if text := moreCommands(r, &config.Config{}); strings.Contains(text, asProcesses) {
			t.Errorf("want no command with worker processes:\n%s", text)
		}
	}
}

func TestFailureOfStoreNamesHarm(t *testing.T) {
	r := &checker.Report{Verdict: checker.Violated, Reasons: []checker.Reason{{Invariant: "ForgottenAfterWindow"}}}
	if text := Failure(r, &config.Config{}, ""); !strings.Contains(text, "\nit risks:    endless growth: ") {
		t.Errorf("the harm is missing:\n%s", text)
	}
}

// The files of a run stay on its machine.
func TestCommandNamesFileOutsideCI(t *testing.T) {
	r := &checker.Report{Plan: "effectonce plan 1; worker w1 zone=0; end 0", Files: []string{"/tmp/a run/" + scriptFile}}
	for ci, want := range map[string]string{"": "sh '/tmp/a run/again.sh'\n", "true": "env EFFECTONCE_PLAN='" + r.Plan + "' go test "} {
		t.Setenv("CI", ci)
		if text := Failure(r, &config.Config{Test: "TestX"}, ""); !strings.Contains(text, "run again:   "+want) {
			t.Errorf("with CI=%s, want %q:\n%s", ci, want, text)
		}
	}
}

// The page comes first, as a link.
func TestFailureEndsWithPageAndOneCommand(t *testing.T) {
	folder := "/tmp/a run/"
	r := &checker.Report{Plan: "effectonce plan 1; worker w1 zone=0; end 0", Files: []string{folder + commandsFile, folder + historyFile, folder + pageFile}}
	text := Failure(r, &config.Config{Test: "TestX"}, keptLine("testdata/x.txt"))
	_, end, _ := strings.Cut(text, "report:")
	var labels []string
	for line := range strings.Lines("report:" + end) {
		label, _, _ := strings.Cut(line, ":")
		labels = append(labels, label)
	}
	if !slices.Equal(labels, []string{"report", "run again", "saved steps"}) || !strings.HasPrefix(strings.TrimSpace(end), "file:///tmp/a%20run/report.html\n") {
		t.Errorf("%q in:\n%s", labels, text)
	}
}
