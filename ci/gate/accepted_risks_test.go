package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

func TestAcceptedRisksAreShownAndCanBeForbidden(t *testing.T) {
	r := passed("shop")
	before := writeReports(t, r)
	r.Accepted = []checker.AcceptedRisk{{Acceptance: model.Acceptance{Risk: model.LateWorker, Reason: "short handlers"}, Seen: "a late release"}}
	now := writeReports(t, r)
	policy := filepath.Join(t.TempDir(), "gate.policy")
	if err := os.WriteFile(policy, []byte("forbid-risk LateWorker # payments\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		flags []string
		want  outcome
		says  string
	}{
		{nil, pass, `LateWorker: a late release ("short handlers")`},
		{[]string{"-forbid-risk", "CrashBlocksMessage"}, pass, "Accepted risks"},
		{[]string{"-forbid-risk", "LateWorker"}, violated, "-forbid-risk forbids it"},
		{[]string{"-policy", policy}, violated, "gate.policy:1 forbids it"},
		{[]string{"-forbid-risk", "Late"}, unusable, "unknown risk"},
		{[]string{"-baseline", before, "-fail-if-worse"}, inconclusive, "accepts the new risk LateWorker"},
		{[]string{"-baseline", now, "-fail-if-worse"}, pass, "Nothing got worse"},
	} {
		code, stdout, stderr := gate(t, now, append(c.flags, ".")...)
		if code != int(c.want) || !strings.Contains(stdout+stderr, c.says) {
			t.Errorf("%q: exit code %d, want %d and %q:\n%s%s", c.flags, code, c.want, c.says, stdout, stderr)
		}
	}
}
