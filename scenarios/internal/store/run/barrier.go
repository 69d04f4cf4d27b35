package run

import (
	"runtime"
	"sync/atomic"
	"time"
)

// barrier makes the first calls of a round begin at the same time. An in-process call is over sooner than a goroutine
// starts, so without a barrier such calls would hardly overlap. A worker that is late is not waited for.
type barrier struct{ missing atomic.Int64 }

// barrierLimit is far longer than a goroutine takes to start, and far shorter than a call of a server.
const barrierLimit = 200 * time.Microsecond

// barrierTurns takes longer than barrierLimit. It matters where the clock stands still, as in a testing/synctest bubble.
const barrierTurns = 100_000

func newBarrier(workers int) *barrier {
	b := &barrier{}
	b.missing.Store(int64(workers))
	return b
}

func (b *barrier) wait() {
	if b == nil || b.missing.Add(-1) <= 0 {
		return
	}
	started := time.Now()
	for turn := 0; turn < barrierTurns && b.missing.Load() > 0 && time.Since(started) < barrierLimit; turn++ {
		runtime.Gosched() // the others may need this processor to arrive
	}
}

// leave is for a worker that has no call to make.
func (b *barrier) leave() {
	if b != nil {
		b.missing.Add(-1)
	}
}
