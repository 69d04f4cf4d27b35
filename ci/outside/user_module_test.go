package outside_test

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// commandTimeout is long, because the first command in a module compiles everything on a new machine, and the loops of a
// team share the cores with three other modules.
const commandTimeout = 20 * time.Minute

// userModule is a Go module in a temporary folder that uses effectonce.
type userModule struct {
	t   *testing.T
	dir string
	env []string
}

// newReadmeModule makes a module with files from the pages and from testdata/userstore.
func newReadmeModule(t *testing.T, names ...string) *userModule {
	t.Helper()
	shown := shownFiles(t, "../../README.md", manual+"store.md", manual+"handler.md", manual+"loop.md",
		manual+"http.md", manual+"relay.md", manual+"redis-streams.md", manual+"rabbitmq.md", manual+"events.md", manual+"jobs.md",
		manual+"middleware.md")
	files := map[string]string{}
	for _, name := range names {
		if text, found := shown[name]; found {
			files[name] = text
		} else {
			files[name] = readFile(t, "testdata/userstore/"+name)
		}
	}
	return newModule(t, files)
}

// newModule makes a module with these files. It uses this checkout of the kit, which Go has compiled already.
func newModule(t *testing.T, files map[string]string) *userModule {
	t.Helper()
	if testing.Short() {
		t.Skip("-short: this test compiles another module")
	}
	t.Parallel()
	s := &userModule{t: t, dir: t.TempDir()}
	s.env = userEnv(t)
	repository, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	s.write("go.mod", "module example.com/dedup\n\ngo 1.27\n")
	s.write("go.sum", readFile(t, "../../go.sum"))
	for name, text := range files {
		s.write(name, text)
	}
	const kit = "github.com/effectonce/effectonce"
	s.mustBuild("go mod edit -require " + kit + "@v0.0.0 -tool " + kit + "/ci/gate -replace '" + kit + "=" + repository + "'")
	return s
}

// breakStore makes Complete delete the record, as testdata/userstore/dedup_test.go suggests.
func (s *userModule) breakStore() {
	s.t.Helper()
	const correct, broken = `s.records[k] = Record{"DONE", s.records[k].Attempts, time.Time{}, now}`, `delete(s.records, k)`
	s.edit("dedup.go", correct, broken)
}

// edit replaces a text that occurs exactly once in a file.
func (s *userModule) edit(name, before, after string) {
	s.t.Helper()
	text := readFile(s.t, filepath.Join(s.dir, name))
	if strings.Count(text, before) != 1 {
		s.t.Fatalf("%s must contain this text exactly once: %s", name, before)
	}
	s.write(name, strings.Replace(text, before, after, 1))
}

// reproduces runs the command that stands after a label. It must fail in the same way as the first run.
func (s *userModule) reproduces(first, commands, label string) {
	s.t.Helper()
	command := printed(commands, label)
	if command == "" {
		s.t.Fatalf("there is no command after %q:\n%s", label, commands)
	}
	again, err := s.run("mkdir -p other && cd other && " + command) // in any folder of the module
	if err == nil {
		s.t.Fatalf("%s\npassed:\n%s", command, again)
	}
	want, got := explanation(first), explanation(again)
	if !strings.HasPrefix(want, "violated invariant DoneStaysDone") {
		s.t.Errorf("the first failure does not name DoneStaysDone:\n%s", first)
	}
	if got != want {
		s.t.Errorf("%s\nfailed differently:\n%s\nfirst failure:\n%s", command, again, first)
	}
}

// printed returns the rest of the line after a label.
func printed(out, label string) string {
	_, after, found := strings.Cut(out, label)
	if !found {
		return ""
	}
	line, _, _ := strings.Cut(after, "\n")
	return strings.TrimSpace(line)
}

// explanation returns the part of a failure that is the same in each run: the invariant, the sentence and the
// operations.
func explanation(out string) string {
	found := regexp.MustCompile(`(?s)violated invariant .*?\n\s*\n.*?\n\s*\n`).FindString(out)
	return strings.Join(strings.Fields(found), " ") // only a numbered finding wraps its first line
}

func (s *userModule) run(command string) (string, error) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), commandTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	cmd.Dir, cmd.Env = s.dir, s.env
	cmd.WaitDelay = 5 * time.Second // child processes of go test may keep the pipe open
	out, err := cmd.CombinedOutput()
	if ctx.Err() != nil {
		s.t.Fatalf("%s ran longer than %v:\n%s", command, commandTimeout, out)
	}
	return string(out), err
}

// write also makes the file older, see age.
func (s *userModule) write(name, text string) {
	s.t.Helper()
	path := filepath.Join(s.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		s.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		s.t.Fatal(err)
	}
	s.age(name)
}

// age makes files a minute older, because go test caches no result that depends on a file of the last two seconds.
func (s *userModule) age(names ...string) {
	s.t.Helper()
	written := time.Now().Add(-time.Minute)
	for _, name := range names {
		if err := os.Chtimes(filepath.Join(s.dir, name), written, written); err != nil {
			s.t.Fatal(err)
		}
	}
}

// userEnv returns the environment without the EFFECTONCE settings. The module proxy stays set, because another module
// needs more go.mod files than effectonce itself, and a new machine has to download them.
func userEnv(t *testing.T) []string {
	var env []string
	for _, entry := range os.Environ() {
		if !strings.HasPrefix(entry, "EFFECTONCE_") {
			env = append(env, entry)
		}
	}
	// Vet would cost each of these modules half a minute. The caller's flags decide whether Go can use again what it has compiled.
	return append(env, "GOFLAGS=-mod=mod -vet=off "+os.Getenv("GOFLAGS"), "GOSUMDB=off", "GOWORK=off", "EFFECTONCE_PULL=never", "TMPDIR="+t.TempDir())
}

const listing = "(?s)\n```go\n// ([a-z_]+\\.go)\n(.*?\n)```\n"

// shownFiles returns the Go files that Markdown pages show. Their first line is a comment with the file's name.
func shownFiles(t testing.TB, pages ...string) map[string]string {
	t.Helper()
	files := map[string]string{}
	for _, page := range pages {
		found := regexp.MustCompile(listing).FindAllStringSubmatch(readFile(t, page), -1)
		if len(found) == 0 {
			t.Fatalf("%s shows no file", page)
		}
		for _, file := range found {
			files[file[1]] = file[2]
		}
	}
	return files
}

func readFile(t testing.TB, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")))
}
