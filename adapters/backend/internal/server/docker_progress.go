package server

import (
	"fmt"
	"sync"
	"time"
)

const (
	firstProgressDelay = 3 * time.Second // with a warm build cache, compiling is over by then
	progressInterval   = 10 * time.Second
)

// progress shows what the start of a container is doing. Compiling and pulling can take minutes.
type progress struct {
	server string
	began  time.Time

	mu           sync.Mutex
	step, detail string
	timer        *time.Timer // nil after stop
}

func showProgress(server, step string) *progress {
	p := &progress{server: server, began: time.Now(), step: step}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.timer = time.AfterFunc(firstProgressDelay, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.showLocked()
	})
	return p
}

func (p *progress) showLocked() {
	if p.timer == nil {
		return
	}
	show(fmt.Sprintf("%s: %s%s (%.0f s)", p.server, p.step, p.detail, time.Since(p.began).Seconds()))
	p.timer.Reset(progressInterval)
}

// begin shows the next step at once.
func (p *progress) begin(step string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.step = step
	p.detail = ""
	p.showLocked()
}

// beginQuietly shows the next step only if it lasts.
func (p *progress) beginQuietly(step string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.step = step
	p.detail = ""
	p.timer.Reset(firstProgressDelay)
}

// advance keeps the detail for the next line.
func (p *progress) advance(detail string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.detail = ", " + detail
}

func (p *progress) current() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.step
}

func (p *progress) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.timer.Stop()
	p.timer = nil
}
