package releases_test

import (
	"bytes"
	"encoding/gob"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
)

func TestLineOfUpgradePageOpensGobOfRelease(t *testing.T) {
	const nameInRelease = "github.com/effectonce/effectonce/checker.Report"
	page, err := os.ReadFile("../UPGRADING.md")
	if err != nil || !strings.Contains(string(page), `gob.RegisterName("`+nameInRelease+`", checker.Report{})`) {
		t.Fatalf("the page lacks the line: %v", err)
	}
	stored, err := os.ReadFile("testdata/357ec4e1/report.gob") // of a report inside an interface
	if err != nil {
		t.Fatal(err)
	}
	gob.RegisterName(nameInRelease, checker.Report{})
	var opened any
	err = gob.NewDecoder(bytes.NewReader(stored)).Decode(&opened)
	if r, isReport := opened.(checker.Report); !isReport || r.Verdict != checker.Pass {
		t.Errorf("got %+v, %v", opened, err)
	}
}

// The test runs in a process of its own, because gob allows one name for each type.
func TestGobOfReleaseOpens(t *testing.T) {
	const childVariable = "TEST_EFFECTONCE_GOB"
	if os.Getenv(childVariable) == "" {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), childVariable+"=1")
		if out, err := child.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}
	gob.Register(checker.Report{})
	var opened any
	err := gob.NewDecoder(strings.NewReader(stored(t, "baccaebc/report.gob"))).Decode(&opened)
	must(t, err)
	r, _ := opened.(checker.Report)
	if r.Verdict != checker.Violated {
		t.Errorf("got %+v", opened)
	}
}
