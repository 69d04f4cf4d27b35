package consume

import "time"

// StepWallClock sets the loop's wall clock off by so much, while monotonic time runs on. No delivery may be under way.
func StepWallClock(l *Loop, by time.Duration) {
	l.clock.wall = func() time.Time { return time.Now().Add(by) }
}
