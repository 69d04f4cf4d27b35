package runfolder

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/effectonce/effectonce/adapters/testrun"
)

// lockFile is in the folder of a run that has not ended. A run that lives holds a lock on it, which ends with the process.
const lockFile = "running.lock"

// Lock marks the run as one that lives. The file gets its name only when it is locked, so that nobody takes it for the
// file of a dead run.
func (f *Folder) Lock() error {
	path := filepath.Join(f.Path, lockFile)
	file, err := os.Create(path + ".new")
	if err != nil {
		return fmt.Errorf("scenarios: mark the run: %w", err)
	}
	_, _ = lock(file) // some file systems have no locks: then nobody else gets one either
	f.lock = file
	return os.Rename(path+".new", path)
}

// DeadRun is an earlier run of the same test whose process died.
type DeadRun struct {
	Path string
	lock *os.File
}

// DeadRuns finds the dead runs of a test, below out and among the temporary folders. No other process finds them until
// they are closed.
func DeadRuns(out, importPath, test string) []DeadRun {
	dead := deadIn(os.TempDir(), temporaryPrefix(importPath, test))
	if out != "" {
		dead = append(dead, deadIn(testrun.Folder(out, importPath, test), "")...)
	}
	return dead
}

func deadIn(dir, prefix string) []DeadRun {
	var dead []DeadRun
	entries, _ := os.ReadDir(dir) // without the folder there was no run
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if !e.IsDir() || !strings.HasPrefix(e.Name(), prefix) {
			continue
		}
		file, err := os.OpenFile(filepath.Join(path, lockFile), os.O_RDWR, 0) // fails for the run of another user
		if err != nil {
			continue
		}
		if taken, err := lock(file); err != nil || !taken {
			file.Close()
			continue
		}
		dead = append(dead, DeadRun{path, file})
	}
	return dead
}

// Plans lists the files with the plans that ran when the process died.
func (d DeadRun) Plans() []string {
	var files []string
	entries, _ := os.ReadDir(d.Path)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), planFilePrefix) {
			files = append(files, filepath.Join(d.Path, e.Name()))
		}
	}
	return files
}

// Close lets the next run find the dead run again, unless it was reported.
func (d DeadRun) Close(reported bool) {
	if reported {
		_ = os.Remove(d.lock.Name())
	}
	d.lock.Close()
}
