package page

import (
	"encoding/json"
	"os"
	"slices"
	"strconv"
	"testing"

	"github.com/effectonce/effectonce/checker"
)

// If no finding names a row, the source and the harm of the reasons decide.
func TestUnnamedRowLeadsToItsFinding(t *testing.T) {
	text, err := os.ReadFile("testdata/wrapper_with_findings.json")
	if err != nil {
		t.Fatal(err)
	}
	var r checker.Report
	if err := json.Unmarshal(text, &r); err != nil {
		t.Fatal(err)
	}
	want := map[string][]link{}
	for i := range r.Findings {
		f := &r.Findings[i]
		number := strconv.Itoa(i + 1)
		want[f.When] = []link{{"finding-" + number, "Finding " + number}}
		f.When = ""
		f.Result = ""
	}
	findings, err := chaptersOfFindings(&r)
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range harmByCause(r.Table, findings, nil) {
		if row.Class == "bad" && !slices.Equal(row.Links, want[row.When]) {
			t.Errorf("%s: the links are %v, want %v", row.When, row.Links, want[row.When])
		}
	}
}
