package releases_test

import (
	"bytes"
	"encoding/gob"
	"os"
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
