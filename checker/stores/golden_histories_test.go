package stores_test

import (
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the explanations in testdata; the expected verdicts and invariants stay")

const separator = "----\n"

// golden is one file in testdata. It consists of:
//   - the verdict, written by hand: "# violated X", or "# pass, though it looks like X" if a naive check of invariant X
//     would raise a false alarm
//   - comment lines that say why
//   - the history
//   - a separator, and the expected output of Explain
type golden struct {
	name, file    string
	verdict       checker.Verdict
	invariant     model.InvariantID // the violated one
	looksLike     model.InvariantID
	head          string // the comment lines
	history, want string
}

func goldens(t *testing.T) []golden { t.Helper(); return goldensOf(t) }

func goldensOf(t testing.TB) []golden {
	t.Helper()
	files, err := filepath.Glob(filepath.Join("testdata", "*.txt"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no histories in testdata: %v", err)
	}
	var all []golden
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		g := golden{file: file, name: strings.TrimSuffix(filepath.Base(file), ".txt")}
		rest := string(text)
		for strings.HasPrefix(rest, "#") {
			line, after, _ := strings.Cut(rest, "\n")
			g.head += line + "\n"
			rest = after
		}
		var found bool
		if g.history, g.want, found = strings.Cut(rest, separator); !found {
			t.Fatalf("%s has no line %q", file, strings.TrimSpace(separator))
		}
		words := strings.Fields(strings.SplitN(g.head, "\n", 2)[0])
		last := model.InvariantID(words[len(words)-1])
		if g.verdict = checker.Verdict(strings.TrimSuffix(words[1], ",")); g.verdict == checker.Violated {
			g.invariant = last
		} else {
			g.looksLike = last
		}
		all = append(all, g)
	}
	return all
}

func (g golden) parse(t *testing.T) *history.History {
	t.Helper()
	h, err := history.Parse(g.history)
	if err != nil {
		t.Fatalf("%s: %v", g.file, err)
	}
	return h
}

func TestGoldenHistories(t *testing.T) {
	for _, g := range goldens(t) {
		t.Run(g.name, func(t *testing.T) {
			h := g.parse(t)
			r := stores.Check(h)
			explained := r.Explain()
			var got model.InvariantID
			if len(r.Reasons) > 0 {
				got = r.Reasons[0].Invariant
			}
			if r.Verdict != g.verdict || got != g.invariant {
				t.Fatalf("got %s %s, want %s %s\n%s%s", r.Verdict, got, g.verdict, g.invariant, g.head, explained)
			}
			if *rewrite {
				if err := os.WriteFile(g.file, []byte(g.head+g.history+separator+explained), 0o644); err != nil {
					t.Fatal(err)
				}
				return
			}
			if explained != g.want {
				t.Errorf("got\n%s\nwant\n%s\nTo accept the new text: go test ./checker/stores -run Golden -rewrite", explained, g.want)
			}
		})
	}
}

func TestEachInvariantHasWrongAndSimilarCorrectHistory(t *testing.T) {
	wrong, correct := map[model.InvariantID]int{}, map[model.InvariantID]int{}
	for _, g := range goldens(t) {
		wrong[g.invariant]++
		correct[g.looksLike]++
		if named := g.invariant + g.looksLike; named.Statement() == "" {
			t.Errorf("%s: unknown invariant %q", g.file, named)
		}
	}
	for _, id := range append(stores.AllReasons(), model.EveryCallReturns) {
		if wrong[id] == 0 || correct[id] == 0 {
			t.Errorf("%s: %d wrong and %d similar correct histories, want at least one of each", id, wrong[id], correct[id])
		}
	}
}

func TestReportSurvivesJSON(t *testing.T) {
	for _, g := range goldens(t) {
		r := stores.Check(g.parse(t))
		text, err := json.Marshal(&r)
		if err != nil {
			t.Fatal(err)
		}
		var again checker.Report
		if err := json.Unmarshal(text, &again); err != nil {
			t.Fatal(err)
		}
		if len(r.Reached) == 0 {
			r.Reached, again.Reached = nil, nil // JSON omits an empty map
		}
		if !reflect.DeepEqual(again, r) {
			t.Errorf("%s: after JSON\n%+v\nwant\n%+v", g.name, again, r)
		}
		if again.Explain() != r.Explain() {
			t.Errorf("%s: Explain differs after JSON", g.name)
		}
	}
}
