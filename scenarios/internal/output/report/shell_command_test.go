package report

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// shells lists those that are installed.
func shells(t *testing.T) []string {
	var found []string
	for _, name := range []string{"sh", "bash", "zsh", "fish"} {
		if _, err := exec.LookPath(name); err != nil {
			t.Logf("not tried, because it is not installed: %s", name)
			continue
		}
		found = append(found, name)
	}
	return found
}

func TestShellsKeepQuotedWords(t *testing.T) {
	words := []string{"plain", "", "two words", "it's", `'`, `\`, `\\`, `\'`, `a\.b\`, `^TestX$/^a\\u200b#01\(b\|c\)$`, "$HOME `id` ~ * ? [a] {a,b} !x #y ;z & <>", "-tags=a,b", "ü"}
	var command strings.Builder
	command.WriteString(`printf '[%s]'`)
	for _, w := range words {
		command.WriteString(" " + shellWord(w))
	}
	want := "[" + strings.Join(words, "][") + "]"
	for _, shell := range shells(t) {
		if got, err := exec.Command(shell, "-c", command.String()).Output(); err != nil || string(got) != want {
			t.Errorf("%s: %v\ngot  %s\nwant %s", shell, err, got, want)
		}
	}
}

// A plan stands between single quotes. Every shell passes it on, also one with a key that has quotes and backslashes.
func TestShellsKeepPlan(t *testing.T) {
	key := model.Key{Consumer: `a\b`, ID: `\\it's "\'` + "\n\\"}
	p := &plan.Plan{Tier: plan.Stepped, Zones: []int{0}, Keys: []model.Key{key}, Steps: []plan.Step{{Worker: 1, Verb: model.Begin, Key: 1}}}
	line := strings.Replace(replayCommand(&checker.Report{Plan: p.Print()}, &config.Config{Test: "TestX"}), "go test", `sh -c 'printf %s "$EFFECTONCE_PLAN"'`, 1)
	line, _, _ = strings.Cut(line, " |")
	for _, shell := range shells(t) {
		text, err := exec.Command(shell, "-c", line).Output()
		if err != nil {
			t.Fatalf("%s: %s: %v", shell, line, err)
		}
		if got, err := plan.Parse(string(text)); err != nil || got.Keys[0] != key {
			t.Errorf("%s: %v, %s", shell, err, text)
		}
	}
}

// go test alone exits with 0 if no test ran. The command and the script must not.
func TestOnlyPassExitsWithZero(t *testing.T) {
	testlevel.CI(t, "it starts many shells")
	const pass, ok = "    shop_test.go:9: shop: pass, 1 plans\n", "ok  \texample.com/shop\t0.1s\n"
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "go"), []byte("#!/bin/sh\nprintf %s \"$OUTPUT\"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+string(os.PathListSeparator)+os.Getenv("PATH"))
	c := &config.Config{Test: "TestShop"}
	for output, want := range map[string]bool{
		"=== RUN   TestShop\n" + pass + "--- PASS: TestShop (0.00s)\nPASS\n" + ok:           true,
		pass + "--- PASS: TestShop (0.00s)\nPASS\nthe end of TestMain\n" + ok:               true,
		"testing: warning: no tests to run\nPASS\nok  \tshop\t0.1s [no tests to run]\n":     false,
		"--- SKIP: TestShop (0.00s)\n    shop_test.go:7: no server\nPASS\n" + ok:            false,
		"--- PASS: TestShop (0.00s)\nPASS\n" + ok:                                           false,
		pass + "    shop_test.go:10: another check\nFAIL\nFAIL\tshop\t0.1s\n":               false,
		pass + "--- PASS: TestShop (0.00s)\nPASS\nleaked goroutines\nFAIL\tbooking\t0.1s\n": false,
		"?   \tshop\t[no test files]\n":                                                     false,
		"":                                                                                  false,
	} {
		t.Setenv("OUTPUT", output)
		for _, command := range []string{shellCommand(c, ""), shellScript(c, "")} {
			printed, err := exec.Command("sh", "-c", command).CombinedOutput()
			if string(printed) != output || (err == nil) != want {
				t.Errorf("%s\n%v, printed %q; want exit status 0: %v, after\n%s", command, err, printed, want, output)
			}
		}
	}
}
