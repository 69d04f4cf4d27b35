package keptplan

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/textfile"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
)

// maxFiles bounds what a test keeps. A bug that shows itself only now and then could add a plan in each run.
const maxFiles = 50

// Write keeps a failing plan for a test, and returns its file. showed is one line for the reader. A plan has one file, however
// often it fails.
func Write(test string, violated model.InvariantID, text, showed string) (path string, err error) {
	dir := folderOf(test)
	sum := sha256.Sum256([]byte(text))
	path = filepath.Join(dir, fmt.Sprintf("%s-%x%s", violated, sum[:4], extension))
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	if others, _ := os.ReadDir(dir); len(others) >= maxFiles {
		return "", fmt.Errorf("%s has %d files already; delete some", dir, len(others))
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	return path, textfile.Write(path, []byte("# "+secrets.Hide(showed)+"\n"+text))
}
