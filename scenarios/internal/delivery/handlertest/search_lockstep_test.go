package handlertest

import "testing"

func TestHeadStartMakesUpForSlowerWorker(t *testing.T) {
	// A lag is the way of worker 1 to its claim, less that of worker 2, in spins.
	for _, lag := range []int{0, 100, 3_000, -3_000, 200_000} {
		var start headStart
		distance := func() int { return lag + start.delayOf(1) - start.delayOf(2) }
		for range enoughMeetings / 4 {
			if distance() < 0 {
				start.shiftFrom(1)
			} else {
				start.shiftFrom(2)
			}
		}
		if apart := max(distance(), -distance()); apart > 4*minStep {
			t.Errorf("with a lag of %d spins, the claims are still %d spins apart", lag, apart)
		}
	}
}
