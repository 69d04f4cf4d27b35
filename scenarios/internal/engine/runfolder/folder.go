package runfolder

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/effectonce/effectonce/adapters/testrun"
	"github.com/effectonce/effectonce/model/textfile"
)

// Folder is the folder of one run. A nil Folder takes everything and writes nothing.
type Folder struct {
	Path      string
	temporary bool
	shortcut  string   // see link; empty: it has none
	lock      *os.File // held while the run lasts; nil: it was not asked for

	mu    sync.Mutex
	plans []*PlanFile // all of them
	spare []*PlanFile // those that no sandbox uses
}

// Create makes a new folder for a run below out. It is filed by import path and test.
func Create(out, importPath, test string) (*Folder, error) {
	dir := testrun.Folder(out, importPath, test)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("scenarios: make a folder for the run: %w", err)
	}
	for {
		// Random, because the folders of several machines may be put together.
		path := filepath.Join(dir, time.Now().UTC().Format("20060102-150405-")+strings.ToLower(rand.Text()[:8]))
		err := os.Mkdir(path, 0o755)
		if errors.Is(err, fs.ErrExist) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("scenarios: make a folder for the run: %w", err)
		}
		f := &Folder{Path: path, shortcut: shortcutOf(out, test)}
		f.link()
		return f, nil
	}
}

// CreateTemporary makes a folder that stays only if the run does not pass. An empty parent is the system's folder for
// temporary files.
func CreateTemporary(parent, importPath, test string) (*Folder, error) {
	path, err := os.MkdirTemp(parent, temporaryPrefix(importPath, test))
	if err != nil {
		return nil, fmt.Errorf("scenarios: make a folder for the run: %w", err)
	}
	return &Folder{Path: path, temporary: true}, nil
}

func temporaryPrefix(importPath, test string) string {
	sum := sha256.Sum256([]byte(importPath))
	return "effectonce-" + testrun.FolderName(fmt.Sprintf("%s %x", test, sum[:6])) + "-"
}

// Write writes a file that is complete or absent, whenever the process ends.
func (f *Folder) Write(name string, text []byte) error {
	if err := textfile.Write(filepath.Join(f.Path, name), text); err != nil {
		return fmt.Errorf("scenarios: write the report: %w", err)
	}
	f.link()
	return nil
}

// End says that the run is over. A temporary folder goes if nothing in it is worth keeping.
func (f *Folder) End(keep bool) error {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	var err error
	for _, p := range f.plans {
		err = errors.Join(err, p.remove())
	}
	f.plans, f.spare = nil, nil
	if f.lock != nil {
		err = errors.Join(err, os.Remove(filepath.Join(f.Path, lockFile)), f.lock.Close())
		f.lock = nil
	}
	if f.temporary && !keep {
		err = errors.Join(err, os.RemoveAll(f.Path))
	}
	if err != nil {
		return fmt.Errorf("scenarios: clean up the folder of the run: %w", err)
	}
	return nil
}
