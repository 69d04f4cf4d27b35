package releases_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
)

// The reports are those of d9c26a98. A new run may earn a promise, but a stored report has only its old evidence.
func TestStoredReportsKeepTheirExitCodes(t *testing.T) {
	testlevel.CI(t, "it builds the gate")
	gate := buildGate(t)
	for args, want := range map[string]int{
		"claims middleware":        0,
		"claims silent middleware": 4,
		"gives-up":                 1,
		"body":                     1,

		"-policy gate.policy claims":     0,
		"-policy gate.policy middleware": 0,
		"-policy gate.policy silent":     1,

		// The store claims is a ByClaim with ErrBusy, and commits no effect.
		"-promised ExclusiveClaim claims":    0,
		"-promised StaleClaimRefused claims": 0,
		"-promised NoLostEffect claims":      1,
		"-promised AtMostOneEffect claims":   1,

		// The middleware has counted unavoidable repeats.
		"-promised NoLostEffect middleware":    0,
		"-promised AtMostOneEffect middleware": 1,

		// The store silent accepts SilentLateComplete, and its pass is partial.
		"-complete=false -promised StaleClaimRefused silent":       0,
		"-complete=false -forbid-risk ReleaseAfterComplete silent": 0,
		"-forbid-risk LateWorker silent":                           1,
		"-forbid-risk DoubledAfterExpiredLease silent":             1,
		"-complete silent": 4,

		"-complete -require claims,middleware claims middleware": 0,
		"-require middleware claims":                             2,
		"-min-plans 1000 claims":                                 4,

		"-baseline claims -fail-if-worse claims":                 0,
		"-complete=false -baseline silent -fail-if-worse silent": 0,
		"-baseline middleware -fail-if-worse claims":             4,
	} {
		cmd := exec.CommandContext(t.Context(), gate, strings.Fields(args)...)
		cmd.Dir = "testdata/d9c26a98"
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != want {
			t.Errorf("gate %s: %v, want exit code %d:\n%s", args, err, want, out)
		}
	}
}

// Each code is the one that the gate of baccaebc gave. A case that depends on a default of the gate states that flag.
func TestGateReadsFilesOfRelease(t *testing.T) {
	testlevel.CI(t, "it builds the gate")
	gate := buildGate(t)
	for _, c := range []struct {
		args string
		code int
		says string
	}{
		{"token", 0, "1 pass"},
		{"timeout open race blocked relay", 1, "5 violated"},
		{"-policy gate.policy token", 0, "1 pass"},
		{"-policy gate.policy unsteady", 1, "accepts the risk LateWorker"},
		{"-complete unsteady", 4, "is a partial pass"},
		{"-complete=false unsteady", 0, "1 pass"},
		{"-promised StaleClaimRefused token", 0, "1 pass"},
		{"-baseline token -fail-if-worse token", 0, "Nothing got worse"},
		{"skips", 2, "EFFECTONCE_REDIS_URL is not set"},
	} {
		cmd := exec.CommandContext(t.Context(), gate, strings.Fields(c.args)...)
		cmd.Dir = "testdata/baccaebc"
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != c.code || !strings.Contains(string(out), c.says) {
			t.Errorf("gate %s: %v, want exit code %d and %q:\n%s", c.args, err, c.code, c.says, out)
		}
	}
}
