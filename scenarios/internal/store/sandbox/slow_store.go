package sandbox

import (
	"sync/atomic"
	"time"
)

// slowness finds out whether every call of a store is slow. A busy machine delays many calls, but not all. So one fast call
// outweighs several slow ones.
type slowness struct{ score atomic.Int64 }

// The score of a call. A slow one adds up to mostOfOneCall, because a single stall proves little.
const (
	scoreOfFastCall = -10
	mostOfOneCall   = 5
	scoreOfSlow     = 50
	maxScore        = 2 * scoreOfSlow
)

// note counts a call. fast is below what any call of a slow store takes.
func (s *slowness) note(took, fast time.Duration) {
	add, was := int64(scoreOfFastCall), s.score.Load()
	if took >= fast {
		add = min(int64(took/fast), mostOfOneCall)
	}
	if now := min(max(was+add, 0), maxScore); now != was {
		s.score.Store(now) // a concurrent call may get lost, which does not matter
	}
}

func (s *slowness) proved() bool { return s.score.Load() >= scoreOfSlow }

// The least time of a call and of a new connection in a slow store. The calls of a server nearby take about 1 ms.
const (
	fastCall = 20 * time.Millisecond
	fastOpen = 200 * time.Millisecond
)

// NoteCall counts a call that no fault has delayed.
func (s *Server) NoteCall(took time.Duration) { s.calls.note(took, fastCall) }

// IsSlow reports whether the last calls were all slow, or the last connections.
func (s *Server) IsSlow() bool { return s.calls.proved() || s.opens.proved() }
