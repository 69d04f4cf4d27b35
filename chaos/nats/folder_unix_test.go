//go:build unix

package nats

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestKilledProcessLeavesNoFolder(t *testing.T) {
	if os.Getenv("TEST_EFFECTONCE_KILLED") != "" {
		s, err := Start()
		if err != nil {
			t.Fatal(err)
		}
		fmt.Print(s.folder)
		t.Fatal(syscall.Kill(os.Getpid(), syscall.SIGKILL))
	}
	parent := t.TempDir()
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), "TEST_EFFECTONCE_KILLED=1", "TMPDIR="+parent)
	if folder, err := cmd.Output(); !strings.HasPrefix(string(folder), parent) {
		t.Fatalf("%s, %v", folder, err)
	}
	for start := time.Now(); os.Remove(parent) != nil; time.Sleep(10 * time.Millisecond) {
		if time.Since(start) > 30*time.Second {
			t.Fatal("the folder stays")
		}
	}
}
