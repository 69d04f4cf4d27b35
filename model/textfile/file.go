package textfile

import (
	"crypto/rand"
	"fmt"
	"os"
)

// MaxSize is large enough for the history of a hundred thousand operations.
const MaxSize = 64 << 20

// Read returns the bytes of a regular file of at most MaxSize. Reading a FIFO, a socket or a device can block for ever.
func Read(path string) ([]byte, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("not a regular file: %v", info.Mode())
	case info.Size() > MaxSize:
		return nil, fmt.Errorf("larger than %d MiB", MaxSize>>20)
	}
	return os.ReadFile(path)
}

// ReadText is [Read] with [Decode].
func ReadText(path string) (string, error) {
	text, err := Read(path)
	return Decode(string(text)), err
}

// Write writes a file that is complete or absent, even if the process dies or another one writes the same file.
func Write(path string, text []byte) error {
	temporary := path + "." + rand.Text()
	err := os.WriteFile(temporary, text, 0o644)
	if err == nil {
		err = os.Rename(temporary, path)
	}
	if err != nil {
		_ = os.Remove(temporary) // it may not exist
	}
	return err
}
