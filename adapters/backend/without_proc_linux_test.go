package backend

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/ci/testlevel"
)

func TestServersAreControlledAsOnMacOS(t *testing.T) {
	testlevel.Long(t, "it starts, kills or waits for several servers")
	if server.FindProgram(Options{}, "lsof") == "" {
		t.Skip("install the Debian package lsof, and run go test with -count=1")
	}
	t.Parallel()
	cmd := exec.Command(os.Args[0], "-test.run=^Test(KilledPostgres|PausedPostgres|KilledRedis|InterruptedInitdb|NothingIsLeftIfFolder)")
	cmd.Env = append(os.Environ(), "TEST_EFFECTONCE_WITHOUT_PROC=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestNewestHomebrewFormulaIsFound(t *testing.T) {
	installed := server.FindProgram(Options{}, "redis-server")
	if installed == "" {
		t.Skip("install the Debian package redis-server, and run go test with -count=1")
	}
	prefix := t.TempDir()
	for _, formula := range []string{"redis@6.2", "redis@10"} {
		bin := filepath.Join(prefix, "opt", formula, "bin")
		check(t, os.MkdirAll(bin, 0o755))
		check(t, os.Symlink(installed, filepath.Join(bin, "redis-server")))
	}
	t.Setenv("PATH", "")
	t.Setenv("HOMEBREW_PREFIX", prefix)
	if found := server.FindProgram(Options{}, "redis-server"); !strings.Contains(found, "redis@10") {
		t.Error("found", found)
	}
}
