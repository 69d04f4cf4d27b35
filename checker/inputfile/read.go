// Package inputfile reads files that come from outside: reports, plans and histories.
package inputfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"github.com/effectonce/effectonce/model/textfile"
)

// MaxSize is large enough for the history of a hundred thousand operations.
const MaxSize = 64 << 20

const (
	attempts = 5
	pause    = 20 * time.Millisecond // between attempts; a writer needs less for a whole report
)

var errChanged = errors.New("another program changes the file while it is read")

// Read returns the content of a regular file. It returns an error for everything else, because reading a FIFO, a socket or
// a device can block for ever, and for a file above MaxSize. If the file changes meanwhile, Read starts again.
func Read(path string) ([]byte, error) {
	for attempt := 1; ; attempt++ {
		text, err := readOnce(path)
		if !errors.Is(err, errChanged) || attempt == attempts {
			return text, err
		}
		time.Sleep(pause)
	}
}

// ReadText is [Read] for a text in any encoding that [textfile.Decode] knows.
func ReadText(path string) (string, error) {
	text, err := Read(path)
	return textfile.Decode(string(text)), err
}

func readOnce(path string) ([]byte, error) {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // without O_NONBLOCK, opening a FIFO waits for a writer
	if err != nil {
		return nil, err
	}
	defer file.Close()
	before, err := file.Stat()
	switch {
	case err != nil:
		return nil, err
	case !before.Mode().IsRegular():
		return nil, fmt.Errorf("not a regular file: %v", before.Mode())
	case before.Size() > MaxSize:
		return nil, fmt.Errorf("larger than %d MiB", MaxSize>>20)
	}
	text, err := io.ReadAll(io.LimitReader(file, MaxSize+1))
	if err != nil {
		return nil, err
	}
	after, err := file.Stat()
	if err != nil {
		return nil, err
	}
	if int64(len(text)) != after.Size() || !after.ModTime().Equal(before.ModTime()) {
		return nil, errChanged
	}
	return text, nil
}
