package scenarios

import (
	"flag"
	"strconv"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
)

func setAttributes(t *testing.T, r *checker.Report) {
	t.Attr("effectonce.verdict", string(r.Verdict))
	if r.Completeness != "" {
		t.Attr("effectonce.coverage", string(r.Completeness))
	}
	t.Attr("effectonce.seed", strconv.FormatUint(r.Seed, 10))
	t.Attr("effectonce.plans", strconv.Itoa(r.Counts.Plans))
	var violated []string
	for i := range r.Reasons {
		violated = append(violated, string(r.Reasons[i].Invariant))
	}
	if len(violated) > 0 {
		t.Attr("effectonce.invariant", strings.Join(violated, ","))
	}
}

// reportInvariants makes a subtest of each invariant that was checked, so that tools can show how often each one fails. Such tools
// read go test -json. A person would only see many more lines.
func reportInvariants(t *testing.T, r *checker.Report) {
	if !printsJSON() {
		return
	}
	for _, id := range r.Checked() {
		t.Run(string(id), func(t *testing.T) {
			for i := range r.Reasons {
				if r.Reasons[i].Invariant == id {
					t.Fatal(r.Reasons[i].Sentence)
				}
			}
			if r.Verdict != checker.Pass {
				t.Skip("the run ended before this invariant was decided")
			}
			for i := range r.Withdrawn {
				if seen := &r.Withdrawn[i].Reason; seen.Invariant == id && len(r.Doubts) > 0 {
					t.Skip("partial: " + seen.Sentence)
				}
			}
		})
	}
}

func printsJSON() bool {
	f := flag.Lookup("test.v")
	return f != nil && f.Value.String() == "test2json"
}
