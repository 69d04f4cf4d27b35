package activity

import (
	"sync"
	"time"
)

// longestSilence is longer than the interval of a store tier's own progress lines, so that those come first.
const longestSilence = 9500 * time.Millisecond

// BreakSilence says how far the run is whenever nothing else was said for a while. The run's other lines have to go through
// said. After stop, only those are passed on.
func (m *Meter) BreakSilence(name string, say func(string)) (said func(string), stop func()) {
	var mu sync.Mutex
	var timer *time.Timer
	isStopped := false
	mu.Lock()
	defer mu.Unlock()
	timer = time.AfterFunc(longestSilence, func() {
		mu.Lock()
		defer mu.Unlock()
		if !isStopped {
			say(name + ": " + m.String())
			timer.Reset(longestSilence)
		}
	})
	said = func(line string) {
		mu.Lock()
		defer mu.Unlock()
		say(line)
		timer.Reset(longestSilence)
	}
	stop = func() {
		mu.Lock()
		defer mu.Unlock()
		isStopped = true
		timer.Stop()
	}
	return said, stop
}
