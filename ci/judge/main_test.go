package main

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// judgeText runs the command on a file with this text.
func judgeText(t *testing.T, text string) (code int, stdout, stderr string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "history.txt")
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return judgeFiles(file)
}

func judgeFiles(paths ...string) (code int, stdout, stderr string) {
	var out, complaints strings.Builder
	code = run(paths, &out, &complaints)
	return code, out.String(), complaints.String()
}

// page returns the README and its blocks of text.
func page(t testing.TB) (text string, blocks []string) {
	t.Helper()
	readme, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range regexp.MustCompile("(?s)\n```text\n(.*?)```\n").FindAllStringSubmatch(string(readme), -1) {
		blocks = append(blocks, b[1])
	}
	if len(blocks) != 3 {
		t.Fatalf("the README has %d blocks of text, want the example, the kinds and a delivery log", len(blocks))
	}
	return string(readme), blocks
}

func TestExampleOfPageIsJudged(t *testing.T) {
	readme, blocks := page(t)
	if code, stdout, stderr := judgeText(t, blocks[0]); code != 0 || !strings.Contains(stdout, "history.txt: pass (operations: 4)") {
		t.Errorf("exit code %d, want 0: %s%s", code, stdout, stderr)
	}
	wrong := regexp.MustCompile("If the last answer were `(.*?)`").FindStringSubmatch(readme)
	said := regexp.MustCompile("(?s)the judge would say:\n\n```\n(.*?)```").FindStringSubmatch(readme)
	if wrong == nil || said == nil {
		t.Fatal("the README shows no violation")
	}
	last := regexp.MustCompile(`(?m)^(op 4 .* -> ).*$`)
	code, stdout, stderr := judgeText(t, last.ReplaceAllString(blocks[0], "${1}"+wrong[1]))
	if code != 1 || !strings.Contains(stdout, "history.txt: violated") || !strings.Contains(stdout, said[1]) {
		t.Errorf("exit code %d, want 1 and\n%s\n%s%s", code, said[1], stdout, stderr)
	}
}

func TestPageShowsEachKind(t *testing.T) {
	_, blocks := page(t)
	empty := history.History{Epoch: model.InstantOf(time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC))}
	claim, _, _ := strings.Cut(blocks[1], "\n") // other lines present it
	head := strings.TrimSuffix(empty.Print(), "end 0\n") + "op 1 w1/1 " + claim + "\n"
	shown := map[model.Kind]bool{}
	for line := range strings.Lines(blocks[1]) {
		caller := "w1/1 "
		if strings.HasPrefix(line, "server-crash") {
			caller = "w0/0 "
		}
		text := head + "op 2 " + caller + strings.Replace(line, "call=1 return=2", "call=3 return=4", 1) + "end 2\n"
		h, err := history.Parse(text)
		if err != nil {
			t.Errorf("%s: %v", line, err)
			continue
		}
		if again := h.Print(); again != text {
			t.Errorf("%sprints as\n%s", text, again)
		}
		shown[h.Operations[1].Kind] = true
	}
	for _, i := range model.Invariants() {
		for _, k := range i.Kinds {
			if !shown[k] {
				t.Errorf("the page does not show the kind %s", k)
			}
		}
	}
}

func TestPageShowsEachFact(t *testing.T) {
	readme, blocks := page(t)
	_, table, _ := strings.Cut(readme, "\n| fact |")
	table, _, _ = strings.Cut(table, "\n\n")
	facts := regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(table, -1)
	const withoutText = 4 // AcceptsKey, Waivers, Accepted, and the unnamed field
	if want := reflect.TypeFor[model.Contract]().NumField() - withoutText; len(facts) != want {
		t.Errorf("the page shows %d facts, want %d", len(facts), want)
	}
	for _, fact := range facts {
		if code, _, stderr := judgeText(t, strings.Replace(blocks[0], "contract precision=1ms", "contract "+fact[1], 1)); code == 2 {
			t.Errorf("%s: %s", fact[1], stderr)
		}
	}
}

func TestUnusableHistoryNamesItsLine(t *testing.T) {
	_, blocks := page(t)
	good := blocks[0]
	deliveries := "effectonce deliveries 1\nhandler \"shop\"\nscene \"a\"\nadvice \"\"\nseed 7\nlease 500ms\n0s m1 delivery=1 w1 delivered\n"
	for name, c := range map[string]struct{ text, want string }{
		"empty":              {"", "history.txt:1: empty; want \"effectonce history 1\"; the program that should write the history has written nothing"},
		"cut at a line":      {good[:strings.Index(good, "op 4")], "history.txt:11: truncated: the end line is missing; a history ends with the line \"end\""},
		"cut in a line":      {good[:strings.Index(good, "op 4")+9], "history.txt:11: truncated: a word is missing; a history ends"},
		"older format":       {strings.Replace(good, "history 1", "history 0", 1), "history.txt:1: want \"effectonce history 1\"; this is format 0, and this command reads format 1; use the version"},
		"other text":         {"{}\n", "history.txt:1: want \"effectonce history 1\"; "},
		"wrong field":        {strings.Replace(good, "lease=30s", "lease=30", 1), "history.txt:8: lease: "},
		"missing field":      {strings.Replace(good, "now=11s ", "", 1), "history.txt:10: the field now is missing"},
		"cut deliveries":     {deliveries, "history.txt:8: truncated: the end line is missing; a history ends with"},
		"delivery not begun": {deliveries + "\n0s m1 delivery=2 w1 effect\n0s m1 delivery=1 w1 effect\nend 3", "history.txt:9: "},
		"wrong delivery":     {deliveries + "0s m1 delivery=1 w1 vanished\nend 2\n", "history.txt:8: unknown event \"vanished\"; the format is documented in ci/judge/README.md"},
		"return comes late":  {strings.Replace(good, "return=8", "return=6", 1), "operation 4: returned at 6, but called at 7"},
	} {
		if code, _, stderr := judgeText(t, c.text); code != 2 || !strings.Contains(stderr, c.want) {
			t.Errorf("%s: exit code %d, want 2 and %q:\n%s", name, code, c.want, stderr)
		}
	}
	if code, _, stderr := judgeFiles(); code != 2 || !strings.Contains(stderr, "usage") {
		t.Errorf("without a file: exit code %d, want 2: %s", code, stderr)
	}
}

func TestHistoryWithoutOperationsShowsNothing(t *testing.T) {
	_, blocks := page(t)
	text := blocks[0][:strings.Index(blocks[0], "op 1")] + "end 0\n"
	if code, stdout, _ := judgeText(t, text); code != 4 || !strings.Contains(stdout, "has no operation") {
		t.Errorf("exit code %d, want 4: %s", code, stdout)
	}
}
