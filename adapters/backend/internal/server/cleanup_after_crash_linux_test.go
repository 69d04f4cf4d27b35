package server

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
	"weak"
)

// A collected pipe is closed, and that ends the server.
func TestServerOutlivesGarbageCollection(t *testing.T) {
	p, err := NewProcess("forgotten")
	if err != nil {
		t.Fatal(err)
	}
	pipe, done := weak.Make(p.cleanup.pipe), p.cleanup.done
	runtime.Gosched()
	runtime.GC()
	runtime.GC()
	if err := pipe.Value().Close(); err != nil {
		t.Error("the pipe was collected:", err)
	}
	<-done
}

// The test only lists processes, and sends no signal. Its own child stands in for a stranger.
func TestMissingFolderWithOtherNameMatchesNoProcess(t *testing.T) {
	folder := filepath.Join(t.TempDir(), "work")
	if err := os.Mkdir(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	stranger := exec.CommandContext(t.Context(), "sleep", "60")
	stranger.Dir = folder
	if err := stranger.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = stranger.Wait() }) // the end of the context kills it

	for _, dir := range []string{"", "work", "/missing/", "/missing/work", "/missing/effectonce-redis-|work"} {
		if pids, err := (&Process{Dir: dir}).FindProcesses(t.Context()); err != nil || len(pids) > 0 {
			t.Errorf("the folder %q has the processes %v, %v", dir, pids, err)
		}
	}
}

// The cleanup process works in the root folder.
func TestRelativeTemporaryFolderBecomesAbsolute(t *testing.T) {
	t.Chdir(os.TempDir())
	t.Setenv("TMPDIR", ".")
	p, err := NewProcess("relative")
	if err != nil {
		t.Fatal(err)
	}
	if !filepath.IsAbs(p.Dir) {
		t.Errorf("the folder is %q", p.Dir)
	}
	if err := p.Close(); err != nil {
		t.Error(err)
	}
}
