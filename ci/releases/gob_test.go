package releases_test

import (
	"encoding/gob"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
)

func TestGobOfEarlyReleaseOpens(t *testing.T) {
	gob.Register(checker.Report{})
	wantGob(t, "357ec4e1/report.gob", checker.Pass)
}

// The test runs in a process of its own, because gob allows one name for each type.
func TestLineOfUpgradePageOpensGobOfRelease(t *testing.T) {
	const childVariable = "TEST_EFFECTONCE_GOB"
	if os.Getenv(childVariable) == "" {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), childVariable+"=1")
		if out, err := child.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}
	const nameInRelease = "github.com/effectonce/effectonce/checker/report.Report"
	page, err := os.ReadFile("../UPGRADING.md")
	if err != nil || !strings.Contains(string(page), `gob.RegisterName("`+nameInRelease+`", checker.Report{})`) {
		t.Fatalf("the page lacks the line: %v", err)
	}
	gob.RegisterName(nameInRelease, checker.Report{})
	wantGob(t, "baccaebc/report.gob", checker.Violated)
}

// wantGob opens a report that was stored inside an interface.
func wantGob(t *testing.T, name string, want checker.Verdict) {
	t.Helper()
	var opened any
	must(t, gob.NewDecoder(strings.NewReader(stored(t, name))).Decode(&opened))
	if r, _ := opened.(checker.Report); r.Verdict != want {
		t.Errorf("got %+v", opened)
	}
}
