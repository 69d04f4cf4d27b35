package report

import (
	"cmp"
	"flag"
	"os"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/scenarios/internal/config"
)

// onlyIfPassed reads the output of go test. Its exit status is 0 only if the kit has printed a pass, and go test "ok". go test alone
// also exits with 0 if no test ran, because the test was renamed or skipped. With -z, the pattern spans lines.
const onlyIfPassed = `grep -qz ': pass, .*PASS.*ok  '`

const defaultTimeout = "10m0s" // of go test

// shellCommand runs this test alone, with some variables. It works in every folder of the module, in sh, bash, zsh and fish.
func shellCommand(c *config.Config, variables string) string {
	return goTest(c, variables) + " | tee -a /dev/stderr | " + onlyIfPassed
}

// shellScript is [shellCommand] as a file. It avoids /dev/stderr, which cannot be opened if it is a socket.
func shellScript(c *config.Config, variables string) string {
	return `#!/bin/sh
# Run this in any folder of the module. Arguments go to go test.
# The exit status is 0 only if the test ran and passed.
log=$(mktemp) || exit
trap 'rm -f "$log"' EXIT
` + goTest(c, variables) + ` "$@" | tee "$log"
` + onlyIfPassed + ` "$log"
`
}

func goTest(c *config.Config, variables string) string {
	words := []string{"env " + variables + "go test"}
	words = append(words, buildFlags()...)
	if f := flag.Lookup("test.timeout"); f != nil && f.Value.String() != defaultTimeout {
		words = append(words, "-timeout="+f.Value.String())
	}
	words = append(words, "-count=1 -v -run", shellWord(config.RunPattern(c.Test)), shellWord(cmp.Or(c.Package, ".")))
	return strings.Join(words, " ")
}

// buildFlags are the flags that decide which files and tests the package has.
func buildFlags() []string {
	var flags []string
	info, known := debug.ReadBuildInfo()
	if !known {
		return nil
	}
	for _, s := range info.Settings {
		switch {
		case s.Key == "-race" && s.Value == "true":
			flags = append(flags, "-race")
		case s.Key == "-tags":
			flags = append(flags, shellWord("-tags="+s.Value))
		}
	}
	return flags
}

// variablesOfRun are the settings from the environment that decide how many plans a run draws. A shorter run might end
// before the plan that failed.
func variablesOfRun() string {
	var b strings.Builder
	for _, name := range []string{"EFFECTONCE_BUDGET", "EFFECTONCE_DURATION", "EFFECTONCE_ONLY", "EFFECTONCE_PLANS", "EFFECTONCE_SHARD"} {
		if value := os.Getenv(name); value != "" {
			b.WriteString(name + "=" + shellWord(value) + " ")
		}
	}
	return b.String()
}

// ownFlags names the flags of the test itself that were set. Their values may be secret.
func ownFlags() []string {
	var names []string
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") && !strings.HasPrefix(f.Name, "rapid.") {
			names = append(names, "-"+f.Name)
		}
	})
	return slices.Compact(names)
}

// shellWord quotes a word if a shell would change it. Inside single quotes only fish reads \\ and \', so such characters
// stand outside.
func shellWord(s string) string {
	if s != "" && !strings.ContainsFunc(s, isSpecial) {
		return s
	}
	var b strings.Builder
	for i := range len(s) {
		escapes := s[i] == '\\' && (i+1 == len(s) || s[i+1] == '\\' || s[i+1] == '\'')
		if escapes || s[i] == '\'' {
			b.WriteString(`'\` + s[i:i+1] + `'`)
		} else {
			b.WriteByte(s[i])
		}
	}
	return "'" + b.String() + "'"
}

func isSpecial(r rune) bool {
	return !strings.ContainsRune("-_./=,:+@%", r) && (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z')
}
