package testlevel_test

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
)

// TestLevelChoosesTests runs these two in a child process.

func TestOfCI(t *testing.T)   { testlevel.CI(t, "it is slow") }
func TestOfLong(t *testing.T) { testlevel.Long(t, "it is slow") }

func TestLevelChoosesTests(t *testing.T) {
	const all, named = "-test.skip=Chooses", "-test.run=TestOf"
	for _, c := range []struct{ level, flag, want string }{
		{"", all, "SKIP SKIP"},
		{"ci", all, "PASS SKIP"},
		{"long", all, "PASS PASS"},
		{"", named, "PASS PASS"},
		{"plain", named, "SKIP SKIP"},
		{"lnog", all, "FAIL FAIL"},
	} {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.v", c.flag)
		child.Env = append(os.Environ(), "TEST_EFFECTONCE_LEVEL="+c.level)
		out, _ := child.CombinedOutput() // the results below tell a failure, too
		var results []string
		for _, result := range regexp.MustCompile(`--- (\w+): TestOf`).FindAllSubmatch(out, -1) {
			results = append(results, string(result[1]))
		}
		hasReason := strings.Contains(string(out), "it is slow; .ci/run")
		if strings.Join(results, " ") != c.want || hasReason != strings.Contains(c.want, "SKIP") {
			t.Errorf("level %q with %s: want %s, and the reason of each skip:\n%s", c.level, c.flag, c.want, out)
		}
	}
}
