package worker

import (
	"io"
	"sync"
)

// tail keeps the end of what a worker process prints, to explain its crash. It is safe for concurrent use.
type tail struct {
	mu   sync.Mutex
	text []byte
}

// tailSize holds a panic with its stack, and the log lines before it.
const tailSize = 16 << 10

func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = append(t.text, p...)
	if over := len(t.text) - tailSize; over > 0 {
		t.text = append(t.text[:0], t.text[over:]...)
	}
	return len(p), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.text)
}

// tee writes to the terminal, which may fail, and to a tail, which must not miss a byte because of that.
type tee struct {
	terminal io.Writer
	tail     *tail
}

func (t *tee) Write(p []byte) (int, error) {
	_, _ = t.terminal.Write(p)
	return t.tail.Write(p)
}
