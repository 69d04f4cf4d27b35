package timeout

import (
	"context"
	"time"
)

// IsStarved reports whether goroutines have to queue for a processor, as they do beside parallel tests that keep all cores busy.
// Each request to a server then takes tens of milliseconds. It sleeps a few times, and measures how late it wakes up.
func IsStarved() bool {
	const (
		sleeps = 10
		// Go preempts a goroutine after 10 to 20 ms, so a sleep beside busy goroutines takes about four times as long, or more.
		slowdown = 3
	)
	began := time.Now()
	for range sleeps {
		time.Sleep(CheckEvery)
	}
	return time.Since(began) > slowdown*sleeps*CheckEvery
}

// AwaitProcessor waits while the process is starved. It reports false if the limit or the context ends first.
func AwaitProcessor(ctx context.Context, limit time.Duration) bool {
	began := time.Now()
	for IsStarved() {
		if ctx.Err() != nil || time.Since(began) > limit {
			return false
		}
	}
	return true
}
