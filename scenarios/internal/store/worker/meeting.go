package worker

import (
	"cmp"
	"math"
	"runtime"
	"slices"
	"sync/atomic"
	"time"
)

// Meeting keeps workers 1 and 2 in lockstep: their n-th calls enter the store at the same moment. A call in memory is over in
// nanoseconds, so the first worker to arrive spins. On a busy machine it then waits until both have a core.
type Meeting struct {
	seats    [2]seat
	inside   atomic.Int32
	overlaps atomic.Int64
}

type seat struct {
	arrived, finished atomic.Int64 // calls
	entered           atomic.Bool
	wake              chan struct{}
	spins             int // that are left
	spun              time.Duration
	_                 [64]byte // a cache line of its own
}

// A worker that yields makes room for its partner on the same core, where their calls cannot overlap. So it first spins for longer
// than a scheduler's time slice, for all its calls together. The count is for a testing/synctest bubble, where time stands still.
const (
	patience     = 50 * time.Millisecond
	patientSpins = 20_000_000
	spinsPerLook = 1 << 10 // at the clock
)

// HasTwoCores reports whether two goroutines can run at the same moment.
func HasTwoCores() bool { return min(runtime.GOMAXPROCS(0), runtime.NumCPU()) > 1 }

// spinUntil returns false if the worker's patience has ended before the partner's counter reached n.
func (s *seat) spinUntil(counter *atomic.Int64, n int64) bool {
	var looked time.Time
	for spin := 1; counter.Load() < n; spin++ {
		if s.spins--; s.spins < 0 || s.spun > patience {
			return false
		}
		if spin%spinsPerLook == 0 {
			now := time.Now()
			s.spun, looked = s.spun+now.Sub(cmp.Or(looked, now)), now
		}
	}
	return true
}

// Meet makes the next calls of two workers race. They no longer see each other's new claims.
func Meet(first, second *Worker) *Meeting {
	m := &Meeting{}
	for i, w := range []*Worker{first, second} {
		if HasTwoCores() {
			m.seats[i].spins = patientSpins
		}
		m.seats[i].wake, w.Meeting, w.all = make(chan struct{}, 1), m, slices.Clone(w.all)
		for k := range w.all {
			w.all[k] = slices.Clip(w.all[k])
		}
	}
	return m
}

func (m *Meeting) seatsOf(worker int) (own, partner *seat) {
	return &m.seats[worker-1], &m.seats[2-worker]
}

// Join comes before the first call of a worker, on its goroutine.
func (m *Meeting) Join(worker int) (leave func()) {
	if m == nil || !HasTwoCores() {
		return func() { m.Leave(worker) }
	}
	runtime.Gosched() // from the global queue, a busy processor takes it sooner than from that of the partner's
	restore := useOwnCores(worker)
	return func() { m.Leave(worker); restore() }
}

// Await returns when the partner has finished as many calls as this worker. It sleeps if that takes long, because the store may be slow.
func (m *Meeting) Await(worker int) {
	if m == nil {
		return
	}
	own, partner := m.seatsOf(worker)
	for !own.spinUntil(&partner.finished, own.finished.Load()) {
		<-own.wake
	}
}

// Finish follows each step of a worker, also one that made no call.
func (m *Meeting) Finish(worker int) {
	if m != nil {
		own, _ := m.seatsOf(worker)
		m.advance(worker, own.finished.Load()+1)
	}
}

// Leave lets the partner go on alone.
func (m *Meeting) Leave(worker int) {
	if m != nil {
		m.advance(worker, math.MaxInt32)
	}
}

func (m *Meeting) advance(worker int, calls int64) {
	own, partner := m.seatsOf(worker)
	own.arrived.Store(calls)
	own.finished.Store(calls)
	select {
	case partner.wake <- struct{}{}:
	default:
	}
}

// enter stands right before the store's method. The worker that arrives last would always be first in the store, so it lets a
// time pass that differs from call to call.
func (m *Meeting) enter(worker int) {
	if m == nil {
		return
	}
	own, partner := m.seatsOf(worker)
	own.entered.Store(true)
	n := own.arrived.Add(1)
	isLast := partner.arrived.Load() >= n
	for !own.spinUntil(&partner.arrived, n) {
		runtime.Gosched()
	}
	for delay := n % 16 * 8; isLast && delay > 0 && m.inside.Load() == 0; delay-- {
	}
	if m.inside.Add(1) == 2 {
		m.overlaps.Add(1)
	}
}

func (m *Meeting) exit() {
	if m != nil {
		m.inside.Add(-1)
	}
}

// Overlaps returns how often both workers were inside the store. raced is false if one of them had no call to make.
func (m *Meeting) Overlaps() (n int, raced bool) {
	return int(m.overlaps.Load()), m.seats[0].entered.Load() && m.seats[1].entered.Load()
}
