package outside_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/ci/testlevel"
)

// The files, the commands, the fix and the expected output all come from the page.
func TestTutorial(t *testing.T) {
	testlevel.Long(t, "it compiles and runs listings in another module")
	files := shownFiles(t, manual+"tutorial.md")
	files["billing.go"] = "// billing.go\n" + files["billing.go"] // a reader pastes this line, too, and the failure counts it
	s := newModule(t, files)
	postgres := backend.Share(backend.Postgres)
	defer postgres.Close()
	postgres.Need(t) // skips this test where the handler has no server
	s.useServersOfCaller()
	s.env = append(s.env, "CI=") // in CI no plan is kept
	page := readFile(t, manual+"tutorial.md")
	commands, outputs := blocks(t, page, "sh", 4), blocks(t, page, "text", 2)
	findBug, testFix, showPlan, gate := commands[0], commands[1], commands[2], commands[3]

	failure, err := s.run(findBug)
	if err == nil {
		t.Fatalf("the wrong handler passed:\n%s", failure)
	}
	wantExcerpt(t, failure, outputs[0])

	s.applyDiff("billing.go", blocks(t, page, "diff", 1)[0])
	s.expect(printed(failure, "run again:"), 0, "TestCharge: pass")
	s.expect(testFix, 0, strings.TrimSpace(outputs[1]))
	s.expect(showPlan, 0, "effectonce plan 1")
	s.expect("set -e\n"+gate+`test -s "$runs/TestCharge/report.html"`, 0, "1 pass")
}

// blocks returns the fenced blocks of one language. Their number is fixed, so that no new one goes untested.
func blocks(t *testing.T, page, language string, want int) (all []string) {
	t.Helper()
	for _, block := range regexp.MustCompile("(?s)\n```"+language+"\n(.*?\n)```\n").FindAllStringSubmatch(page, -1) {
		all = append(all, block[1])
	}
	if len(all) != want {
		t.Fatalf("the page has %d blocks of %s, and the test knows %d", len(all), language, want)
	}
	return all
}

// wantExcerpt looks for each line of an excerpt, in which "…" stands for words that are left out. It ignores what the load of the
// machine can change: the scene that fails first, and the order of the workers.
func wantExcerpt(t *testing.T, out, excerpt string) {
	t.Helper()
	varies := regexp.MustCompile(`…|\n>?|When [^,]*,|tx\d:`)
	unwrapped := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	for _, part := range varies.Split(excerpt, -1) {
		if !strings.Contains(unwrapped(out), unwrapped(part)) {
			t.Fatalf("the page shows %q, which the output lacks:\n%s", part, out)
		}
	}
}

// applyDiff applies one hunk that has no header.
func (s *userModule) applyDiff(name, diff string) {
	s.t.Helper()
	var before, after strings.Builder
	for line := range strings.Lines(diff) {
		if line[0] != '+' {
			before.WriteString(line[1:])
		}
		if line[0] != '-' {
			after.WriteString(line[1:])
		}
	}
	s.edit(name, before.String(), after.String())
}
