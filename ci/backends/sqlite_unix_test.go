//go:build unix

package backends

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/effectonce/effectonce/scenarios/sqlitetest"
)

func TestKilledTestLeavesNoFiles(t *testing.T) {
	if os.Getenv("TEST_EFFECTONCE_KILLED") != "" {
		sqlitetest.Database(t, "sqlite3", "app.db", inboxSchema)
		fmt.Print("opened")
		t.Fatal(syscall.Kill(os.Getpid(), syscall.SIGKILL))
	}
	parent := t.TempDir()
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), "TEST_EFFECTONCE_KILLED=1", "TMPDIR="+parent)
	if printed, err := cmd.Output(); string(printed) != "opened" {
		t.Fatalf("%s, %v", printed, err)
	}
	for start := time.Now(); os.Remove(parent) != nil; time.Sleep(10 * time.Millisecond) {
		if time.Since(start) > 5*time.Second {
			t.Fatal("the files are still there")
		}
	}
}
