package page

import (
	"fmt"
	"html"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model/deliverylog"
)

func judgedLog(t *testing.T, text string) (*checker.Report, *failure) {
	t.Helper()
	l, err := deliverylog.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	r := judge.Deliveries(l)
	if r.Verdict != checker.Violated {
		t.Fatalf("the verdict is %s", r.Verdict)
	}
	f, err := newFailure(&r)
	if err != nil {
		t.Fatal(err)
	}
	return &r, f
}

// recorded returns the log of a real failure.
func recorded(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name+".txt"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// logOf makes a log of events without times, such as "m1 delivery=1 w1 delivered".
func logOf(events ...string) string {
	text := "effectonce deliveries 1\nhandler \"shop\"\nscene \"it rained\"\nadvice \"\"\nseed 1\nlease 500ms\n"
	for i, e := range events {
		text += fmt.Sprintf("%dms %s\n", i+1, e)
	}
	return text + fmt.Sprintf("end %d\n", len(events))
}

func TestWriteOutsideTransactionStandsOut(t *testing.T) {
	r, f := judgedLog(t, recorded(t, "other_connection"))
	var got []string
	for _, row := range f.Story.Rows {
		got = append(got, strings.Join([]string{row.Lanes[0].Rails[0], row.Kind, row.Via, row.Fate}, "|"))
	}
	want := []string{
		"|begins||",
		"rail rolled-back first own||c1 tx1|",
		"rail rolled-back own||c1 tx1|rolled back",
		"rail rolled-back|outside evidence|c2|kept",
		"rail rolled-back last own|injected||",
		"|begins||",
		"rail kept first own||c3 tx2|",
		"rail kept own||c3 tx2|kept",
		"rail kept|outside evidence|c4|kept",
		"rail kept last own||c3 tx2|",
		"|||",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	if page := rendered(t, r); !strings.Contains(page, "the data shows more than one effect.</h1>") {
		t.Errorf("the headline repeats the table:\n%s", page)
	}
}

func TestRailRunsBesideAnotherWorker(t *testing.T) {
	_, f := judgedLog(t, recorded(t, "lock_expires"))
	second := slices.IndexFunc(f.Story.Rows, func(r row) bool { return r.Call == 2 })
	if got := fmt.Sprint(f.Story.Rows[second].Lanes); got != "[{false [rail kept]} {true []}]" {
		t.Errorf("the lanes are %s", got)
	}
}

func TestRailsOfUnfinishedTransactions(t *testing.T) {
	_, f := judgedLog(t, logOf(
		"m1 delivery=1 w1 delivered", `m1 delivery=1 w1 statement connection=1 transaction=1 "BEGIN"`, `m1 delivery=1 w1 statement connection=2 transaction=2 "BEGIN"`,
		`m1 delivery=1 w1 statement connection=1 transaction=1 "COMMIT"`, "m1 delivery=1 w1 worker-crashed", "m1 delivery=2 w1 delivered", "m1 delivery=2 w1 acknowledged",
	))
	if got, want := f.Story.Rows[4].Lanes[0].Rails, []string{"rail last own", "rail rolled-back last own"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q, because the log does not show whether the COMMIT arrived", got, want)
	}
}

func TestExpectedBesideFound(t *testing.T) {
	const one, two = "m1 delivery=1 w1 ", "m1 delivery=2 w1 "
	const relay, end, other = "m0 delivery=0 w0 relay-tested", "m1 delivery=0 w0 ", "m2 delivery=1 w1 "
	for name, c := range map[string]struct{ log, want string }{
		"watched": {recorded(t, "other_connection"), "orders | (count=1) | (count=2)"},
		"half": {
			logOf(one+"delivered", one+"acknowledged", one+"result-half", one+`result-short "orders has (n=1)"`),
			"watched data | as after clean deliveries | orders has (n=1)",
		},
		"never": {logOf(one+"delivered", one+"acknowledged"), "effect | 1 | 0"},
		"one of two": {
			logOf(one+"delivered", one+`effect "mail"`, one+`effect "charge"`, one+"acknowledged", two+"delivered", two+`effect "charge"`, two+"acknowledged"),
			"effect mail | 1 | 1; effect charge | 1 | 2",
		},
		"only by luck": {
			logOf(one+"delivered", one+"acknowledged", two+"delivered", two+"effect", two+"acknowledged"),
			"effect | before the acknowledgement | only in a later delivery",
		},
		"given up": {logOf(one+"delivered", one+`error "busy"`, one+"given-up"), "the message | acknowledged | the handler still returns an error"},
		"passed offset": {
			logOf(end+`published 0/1 "k"`, one+"delivered", one+"effect-fails", "m1 delivery=0 w1 offset-committed 0/1", end+"ends-passed 0/1"),
			"effect | 1 | 0; offset 1 | done only after its effect | offset 1 lies before the committed offset",
		},
		"order of a loop": {
			logOf(end+`published 0/1 "k"`, `m2 delivery=0 w0 published 0/2 "k"`, one+"delivered", other+"delivered", other+"effect", one+"effect", "m0 delivery=0 w0 keeps-order"),
			"key k | effects in the order of the messages | offset 2, offset 1",
		},
		"stranded row": {recorded(t, "stranded_row"), "event m2 | published, because it was committed | no copy at the broker"},
		"phantom":      {logOf(relay, one+"delivered", end+`ends-published 0/3 "orders"`), "event m1 | no copy, because it was never committed | in orders at 0/3"},
		"new id": {
			logOf(relay, one+"delivered", one+"event-committed", end+`ends-published 0/0 "t"`, end+`published-as "id=a"`, end+`ends-published 0/1 "t"`, end+`published-as "id=b"`),
			"event m1 | the same id in each copy | in t at 0/0 with id=a; in t at 0/1 with id=b",
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, f := judgedLog(t, c.log)
			var got []string
			for _, row := range f.Findings {
				got = append(got, row.What+" | "+row.Expected+" | "+row.Found)
			}
			if strings.Join(got, "; ") != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestRetriesAreFoldedAndWholeLogHasThem(t *testing.T) {
	var events []string
	for n := 1; n <= 9; n++ {
		of := fmt.Sprintf("m1 delivery=%d w1 ", n)
		events = append(events, of+"delivered", of+`statement "SELECT 1"`, of+`error "busy"`)
	}
	r, f := judgedLog(t, logOf(append(events, "m1 delivery=9 w1 given-up")...))
	if len(f.Story.Rows) != 5 || f.Story.Rows[3].Kind != "fold" || len(f.Whole.Rows) != 28 {
		t.Errorf("the story is %+v, and the whole log has %d rows", f.Story.Rows, len(f.Whole.Rows))
	}
	page := rendered(t, r)
	for n := 1; n <= 9; n++ {
		if got := strings.Count(page, fmt.Sprintf(`id="call-%d"`, n)); got != 1 {
			t.Errorf("delivery %d has %d anchors", n, got)
		}
	}
}

func TestShortLogOfRelayShowsItsPolls(t *testing.T) {
	_, f := judgedLog(t, recorded(t, "stranded_row"))
	if !slices.ContainsFunc(f.Story.Rows, func(r row) bool { return strings.HasPrefix(r.Text, "SELECT id FROM outbox") }) {
		t.Errorf("the story is %+v", f.Story.Rows)
	}
}

func TestLongTextsAreWholeAndStayText(t *testing.T) {
	const one = "m1 delivery=1 w1 "
	long := `UPDATE "größe": <img src=x> ` + strings.Repeat("a, ", 200) + "end"
	detail := fmt.Sprintf(" %+q", long+"\u202e")
	r, _ := judgedLog(t, logOf(one+"delivered", one+"waits-for-lock"+detail, one+"statement"+detail, one+"error"+detail, one+"given-up"))
	page := rendered(t, r)
	_, story, _ := strings.Cut(page, `id="story"`)
	story, _, _ = strings.Cut(story, "</section>")
	if got := strings.Count(html.UnescapeString(story), long); got != 3 || strings.Contains(page, "<img") || strings.Contains(page, "\u202e") {
		t.Errorf("the text is whole %d times, want 3, and no markup:\n%s", got, story)
	}
}

func TestRolledBackWriteIsNoEffect(t *testing.T) {
	const one, two = "m1 delivery=1 w1 ", "m1 delivery=2 w1 "
	_, f := judgedLog(t, logOf(
		one+"delivered", one+"effect-in-transaction", one+"effect-in-transaction", one+"acknowledged",
		two+"delivered", two+"effect-in-transaction", two+"acknowledged", one+"effect-committed", two+"effect-committed",
	))
	var got []string
	for _, row := range f.Story.Rows {
		got = append(got, row.Kind)
	}
	if want := []string{"begins", "", "effect", "", "begins", "effect wrong", ""}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAdviceIsOptional(t *testing.T) {
	r, _ := judgedLog(t, recorded(t, "other_connection"))
	for _, advice := range []string{"", "Use the transaction."} {
		r.Reasons[0].Advice = advice
		if got := strings.Contains(rendered(t, r), "How to fix it:</span> "+advice); got != (advice != "") {
			t.Errorf("advice %q: shown: %v", advice, got)
		}
	}
}
