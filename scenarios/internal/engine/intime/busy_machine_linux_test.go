package intime

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// A process that loops is runnable, also while it waits for a processor.
func TestRunnableIsCountedWithoutProc(t *testing.T) {
	if _, err := exec.LookPath("ps"); err != nil {
		t.Skip("install ps, and add -count=1: ", err)
	}
	const loops = 2
	for range loops {
		loop := exec.CommandContext(t.Context(), "sh", "-c", `echo; while kill -0 $PPID; do :; done`)
		started, err := loop.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := loop.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = loop.Wait() }) // the end of the context kills it
		if _, err := started.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
	}
	if n := countRunnable(filepath.Join(t.TempDir(), "absent")); n < loops+1 {
		t.Errorf("%d runnable; want at least the %d loops and ps", n, loops)
	}
}
