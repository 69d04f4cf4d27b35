package child

import (
	"bytes"
	"io"
	"os"
	"strings"
	"sync"
	"time"
	"unicode"
)

const (
	keptBytes  = 32 << 10
	keptLines  = 200
	shownLines = 25
)

// tail keeps the end of what a process prints.
type tail struct {
	pipe   *os.File
	copied chan struct{}
	err    error // of the copy

	mu    sync.Mutex
	text  []byte
	isCut bool
}

// open returns the end of a pipe that the process writes to.
func (t *tail) open() (w *os.File, err error) {
	if t.pipe, w, err = os.Pipe(); err != nil {
		return nil, err
	}
	t.copied = make(chan struct{})
	go func() {
		defer close(t.copied)
		defer t.pipe.Close()
		_, t.err = io.Copy(t, t.pipe)
	}()
	return w, nil
}

// close reports whether a process still holds the pipe open.
func (t *tail) close() (isHeld bool) {
	_ = t.pipe.SetReadDeadline(time.Now().Add(shutdownTimeout)) // fails if the copy has ended
	<-t.copied
	return t.err != nil
}

func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = append(t.text, p...)
	if len(t.text) > keptBytes {
		t.text = append(t.text[:0], t.text[len(t.text)-keptBytes:]...)
		t.isCut = true
	}
	return len(p), nil
}

// last returns whole lines, because the mask would miss half of a password. They have no control characters.
func (t *tail) last(n int) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	text := t.text
	if t.isCut {
		_, text, _ = bytes.Cut(text, []byte("\n"))
	}
	lines := strings.Split(strings.TrimRight(string(text), "\r\n"), "\n")
	if over := len(lines) - n; over > 0 || t.isCut {
		lines = append([]string{"…"}, lines[max(over, 0):]...)
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return -1
		}
		return r
	}, strings.Join(lines, "\n"))
}
