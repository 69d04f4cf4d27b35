package page

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"html"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// staleOwner is a report in which a worker completes a message that it had lost.
func staleOwner(t *testing.T, id string) *checker.Report {
	t.Helper()
	h, err := history.Parse(strings.ReplaceAll(`effectonce history 1
store "shop"
scenario ""
seed 0
epoch 2024-03-01T12:00:00Z
contract
capabilities
fault 1 "reply-lost" worker=1 from=3 to=4
op 1 w1/1 begin "orders" ID now=0s lease=30s call=1 return=2 -> ok claimed state="PROCESSING" attempts=1 lease-until=30s updated-at=0s token="1"
op 2 w2/2 begin "orders" ID now=30s lease=30s call=3 return=4 -> ok claimed state="PROCESSING" attempts=2 lease-until=1m0s updated-at=30s token="2"
op 3 w1/1 commit-effect "orders" ID claim=#1 now=31s effect="e3" account="a" amount=7 call=5 return=7 -> ok
op 4 w2/2 commit-effect "orders" ID claim=#2 now=31s effect="e4" account="a" amount=7 call=8 return=9 -> ok
ledger read=10
effect "orders" ID id="e3" account="a" amount=7
effect "orders" ID id="e4" account="a" amount=7
end 4
`, "ID", fmt.Sprintf("%+q", id)))
	if err != nil {
		t.Fatal(err)
	}
	r := stores.Check(h)
	return &r
}

func rendered(t *testing.T, r *checker.Report) string {
	t.Helper()
	html, err := HTML(r)
	if err != nil {
		t.Fatal(err)
	}
	return string(html)
}

func TestPageSaysWhatWentWrong(t *testing.T) {
	html := rendered(t, staleOwner(t, "m1"))
	for _, want := range []string{
		`A worker that had lost <q>m1</q> could still complete it, and its effect happened twice.`,
		`<a href="#call-3">#3</a> by w1, but its claim was stale`,
		`"note":"its claim was stale: it had to be refused","right":"not-applied refusal=fenced"`,
	} {
		if !strings.Contains(html, want) {
			t.Errorf("the page lacks %s", want)
		}
	}
}

func TestPageNamesCommand(t *testing.T) {
	r := staleOwner(t, "m1")
	r.RunAgain = "go test"
	const want = "Run this failure again:"
	if !strings.Contains(rendered(t, r), want) {
		t.Errorf("the page lacks %q", want)
	}
}

func TestPageTellsGuiltyLineFromFirstLine(t *testing.T) {
	for label, isGeneral := range map[string]bool{"Look at": false, "Start at": true} {
		r := staleOwner(t, "m1")
		r.Reasons[0].Source = "store.go:66"
		r.Reasons[0].SourceIsGeneral = isGeneral
		html := rendered(t, r)
		if !strings.Contains(html, label) || strings.Contains(html, "Look at") == isGeneral {
			t.Errorf("want only the label %q", label)
		}
	}
}

func TestPageOfPassOfHandler(t *testing.T) {
	html := rendered(t, &checker.Report{Scenario: "handler", Verdict: checker.Pass, Counts: checker.Counts{Plans: 63, Unavoidable: 2}})
	for _, want := range []string{`<strong class="good">PASS</strong>`, "No effect was lost.", "the kit counted 2 unavoidable repeats", "63 plans, "} {
		if !strings.Contains(html, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}

func TestPageOfPartialPassHasEverything(t *testing.T) {
	r := &checker.Report{
		Scenario: "handler", Verdict: checker.Pass, Completeness: "partial",
		HandWritten: []string{"nothing went wrong", "a worker crashed", `the reply to "COMMIT" was lost`, "testdata/effectonce/kept.txt", "a scene of the future"},
		NotReached:  []string{"a lease ran out"}, Observed: []string{"dedup window: 3 days"}, Gaps: []string{"a cleanup job"}, Doubts: []string{"a table is UNLOGGED"},
		Shortfalls: []checker.Shortfall{{What: "too few plans", Tier: "concurrent"}}, RandomPlans: map[string]int{"concurrent": 7},
		Search: &checker.Search{Workers: 2, Starts: 4, Completed: &checker.SearchBound{Preemptions: 1, Faults: 1, Schedules: 134}},
	}
	page := html.UnescapeString(rendered(t, r))
	others := []string{"The pass is partial.", "too few plans", "scenarios.Complete()", "prints what to do", "7 distinct random plans", r.Search.String()}
	for _, want := range slices.Concat(r.HandWritten, r.NotReached, r.Observed, r.Gaps, r.Doubts, others) {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}

func TestHostileTextsStayText(t *testing.T) {
	for _, id := range []string{`"><img src=x onerror=alert(1)>`, `</script><script>alert(1)</script>`, "<!--", "{{.}}", "\u202e\x00\xff"} {
		r := staleOwner(t, id)
		r.Store, r.Test = id, id
		html := rendered(t, r)
		if n := strings.Count(html, "<script"); n != 2 {
			t.Errorf("%q: the page has %d scripts, want the data and the code", id, n)
		}
		for _, bad := range []string{"<img", "<!--", "\u202e", "\x00", "\xff"} {
			if strings.Contains(html, bad) {
				t.Errorf("%q: the page contains %q", id, bad)
			}
		}
	}
}

// The browser runs the script only if the policy has its hash.
func TestPolicyNamesStyleAndScript(t *testing.T) {
	page := rendered(t, staleOwner(t, "m1"))
	for _, tag := range []string{"style", "script"} {
		text := regexp.MustCompile(`(?s)<` + tag + `>(.*?)</` + tag + `>`).FindStringSubmatch(page)
		if text == nil {
			t.Fatalf("the page has no %s", tag)
		}
		sum := sha256.Sum256([]byte(text[1]))
		if want := tag + "-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"; !strings.Contains(html.UnescapeString(page), want) {
			t.Errorf("the policy lacks %s", want)
		}
	}
}

func TestPageOfPass(t *testing.T) {
	html := rendered(t, &checker.Report{
		Store: "shop", Verdict: checker.Pass, Counts: checker.Counts{Plans: 1234, LateRedeliveries: 6, LateRepeated: 5},
		Facts: []string{"leases"}, Missing: []string{"Burier"},
		Stated: []checker.StatedFact{{Name: checker.OneUser, Line: "OneUser()"}, {Name: checker.LogsDeliveries, Line: `LogsDeliveries("<b>")`}},
		Matrix: checker.Matrix{
			{EffectMode: "committed", FaultClass: "clock", Guaranteed: true, Messages: 9}, {EffectMode: "unguarded", FaultClass: "clock", Messages: 9, Repeated: 2, Extra: 2},
			{EffectMode: "committed", FaultClass: "network", NotTried: "there is no network"},
		},
		Unchecked: []checker.UncheckedInvariant{{Invariant: model.SurvivesRestart, Why: "there is no server", Broken: 1, Of: 4}},
		Coverage:  &checker.Coverage{Places: 3, Covered: 2, Rows: []checker.CoverageRow{{Operation: model.Begin, Covered: 2, Of: 3}}},
		Bounds:    []checker.Bound{checker.BoundOf("lease extended", 100)}, Gaps: []string{"Upstream: it is not set"},
	})
	for _, want := range []string{
		"Nothing broke in 1,234 plans.", "9 of 9 once", "2 duplicates of 9 *", "unguarded", "there is no network", "SurvivesRestart", "2 of 3", "lease extended", "it is not set",
		"the store allowed it in 1 of 4 tries", "repeats the effect: 5 of 6", "facts: leases", "missing capabilities: Burier",
		"the test states OneUser()", "the test states LogsDeliveries(&#34;&lt;b&gt;&#34;)",
	} {
		if !strings.Contains(html, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}

func TestUnreadableHistoryIsReported(t *testing.T) {
	r := staleOwner(t, "m1")
	r.History = strings.Replace(r.History, "end 4", "end 5", 1)
	if html := rendered(t, r); !strings.Contains(html, "model: history") {
		t.Errorf("the page does not say that the history is unreadable:\n%s", html)
	}
}

func TestEachInvariantHasTitle(t *testing.T) {
	unknown := title(&checker.Reason{})
	for _, i := range model.Invariants() {
		if of := title(&checker.Reason{Invariant: i.ID}); i.Kinds != nil && of == unknown { // without kinds it is of handlers, whose sentence is the title
			t.Errorf("%s has no title", i.ID)
		}
	}
}
