package keptplan_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/flawed"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// underTest names the harness of TestOfUser. The other tests start their binary again with it, because the test of a broken store
// fails.
const underTest = "UNDER_TEST"

func TestOfUser(t *testing.T) {
	harness, found := map[string]scenarios.Harness{
		"broken store":   testharness.Broken(flawed.DoneForgotten),
		"right store":    testharness.Broken(flawed.None),
		"right consumer": testharness.BrokenConsumer(flawed.None),
		"broken handler": scenarios.InProcess(repeating),
		"right handler":  scenarios.InProcess(onceInMemory(new(sync.Map))),
	}[os.Getenv(underTest)]
	if !found {
		return
	}
	options := []scenarios.Option{scenarios.Only(scenarios.Handwritten)} // a busy machine may have no time for enough random plans
	if strings.HasSuffix(os.Getenv(underTest), "handler") {
		options = append(options, scenarios.HandlerLease(scenarios.Lease))
	}
	scenarios.Test(t, harness, options...)
}

func repeating() scenarios.Handler {
	return func(ctx context.Context, m scenarios.Message) error { return m.Apply(ctx) }
}

// onceInMemory makes handlers that hold a lock for each message.
func onceInMemory(messages *sync.Map) func() scenarios.Handler {
	type state struct {
		sync.Mutex
		done bool
	}
	return func() scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			found, _ := messages.LoadOrStore(m.ID, new(state))
			s := found.(*state)
			s.Lock()
			defer s.Unlock()
			if s.done {
				return nil
			}
			err := m.Apply(ctx)
			s.done = err == nil
			return err
		}
	}
}

// testOfUser runs TestOfUser in the folder of a package.
func testOfUser(t *testing.T, dir, harness string, settings ...string) (output string, passed bool) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestOfUser$", "-test.timeout=2m", "-test.v")
	cmd.Dir = dir
	cmd.Env = append(append(os.Environ(), underTest+"="+harness, "CI=", "EFFECTONCE_KEEP=", "TMPDIR="+t.TempDir()), settings...)
	out, err := cmd.CombinedOutput()
	return string(out), err == nil
}

// keptIn returns the text of each kept plan, by its path from the folder of the package.
func keptIn(t *testing.T, dir string) map[string]string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "testdata", "effectonce", "*", "*"))
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		files[strings.TrimPrefix(name, dir+string(filepath.Separator))] = string(text)
	}
	return files
}

// write puts a file into the folder of the plans that TestOfUser has kept, and returns its path from the folder of the package.
func write(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join("testdata", "effectonce", "TestOfUser", name)
	if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, path)), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, path), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}
