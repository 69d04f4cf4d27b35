//go:build unix

package textfile_test

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/effectonce/effectonce/model/textfile"
)

// Reading one of these files would block, or fill the memory.
func TestOnlyRegularFilesAreRead(t *testing.T) {
	dir := t.TempDir()
	special := map[string]func(path string) error{
		"fifo":   func(path string) error { return syscall.Mkfifo(path, 0o600) },
		"folder": func(path string) error { return os.Mkdir(path, 0o700) },
		"loop":   func(path string) error { return os.Symlink(path, path) },
		"device": func(path string) error { return os.Symlink("/dev/zero", path) },
		"socket": func(path string) error {
			l, err := net.Listen("unix", path)
			if err == nil {
				t.Cleanup(func() { l.Close() })
			}
			return err
		},
		"large": func(path string) error {
			if err := os.WriteFile(path, nil, 0o600); err != nil {
				return err
			}
			return os.Truncate(path, 10<<30)
		},
	}
	for name, create := range special {
		path := filepath.Join(dir, name)
		if err := create(path); err != nil {
			t.Fatal(err)
		}
		if text, err := textfile.Read(path); err == nil {
			t.Errorf("%s: read %d bytes", name, len(text))
		}
	}
}

// A writer replaces the file again and again. Each read returns one whole version.
func TestChangingFileIsReadWhole(t *testing.T) {
	path := filepath.Join(t.TempDir(), "report.json")
	versions := []string{strings.Repeat("a", 1<<20), strings.Repeat("b", 1<<19)}
	write := func(n int) {
		if err := textfile.Write(path, []byte(versions[n%2])); err != nil {
			t.Error(err)
		}
	}
	write(0)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for n := range 50 {
			write(n)
		}
	}()
	for reading := true; reading; {
		select {
		case <-done:
			reading = false
		default:
		}
		if text, err := textfile.Read(path); err != nil || string(text) != versions[0] && string(text) != versions[1] {
			t.Fatalf("read %d bytes, %v", len(text), err)
		}
	}
}
