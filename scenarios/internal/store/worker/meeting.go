package worker

import (
	"cmp"
	"math"
	"runtime"
	"slices"
	"sync/atomic"
	"time"
)

// Meeting keeps workers 1 and 2 in lockstep: they enter the store at the same moment for each message. A call in memory is over in
// nanoseconds, so the first worker to arrive spins. On a busy machine it then waits until both have a core.
type Meeting struct {
	seats    [2]seat
	inside   atomic.Int32
	overlaps atomic.Int64
	// overtaken is the worker whose one call meets several of its partner; 0: both make one.
	overtaken int
}

type seat struct {
	arrived, finished atomic.Int64 // messages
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
		w.Meeting, w.all = m, slices.Clone(w.all)
		for k := range w.all {
			w.all[k] = slices.Clip(w.all[k])
		}
	}
	return m
}

// Open comes before the workers start, on the same clock. A fake clock cannot move while one of them waits for a channel from outside.
func (m *Meeting) Open() {
	for i := range m.seats {
		m.seats[i].wake = make(chan struct{}, 1)
	}
}

// LetBeOvertaken says that the partner of this worker makes several calls for each message.
func (m *Meeting) LetBeOvertaken(worker int) { m.overtaken = worker }

func (m *Meeting) seatsOf(worker int) (own, partner *seat) {
	return &m.seats[worker-1], &m.seats[2-worker]
}

// Join comes before the first call of a worker, on its goroutine.
func (m *Meeting) Join(worker int) (leave func()) {
	if !HasTwoCores() {
		return func() { m.Leave(worker) }
	}
	runtime.Gosched() // from the global queue, a busy processor takes it sooner than from that of the partner's
	restore := useOwnCores(worker)
	return func() { m.Leave(worker); restore() }
}

// Await returns when the partner has finished as many messages as this worker. It sleeps if that takes long, because the store may be slow.
func (m *Meeting) Await(worker int) {
	own, partner := m.seatsOf(worker)
	for !own.spinUntil(&partner.finished, own.finished.Load()) {
		<-own.wake
	}
}

// Finish follows the steps of a worker for one message, also if they made no call.
func (m *Meeting) Finish(worker int) {
	own, _ := m.seatsOf(worker)
	m.advance(worker, own.finished.Load()+1)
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
	if own.arrived.Load() > own.finished.Load() { // a further call for this message
		m.inside.Add(1)
		return
	}
	if worker == m.overtaken {
		own.spinUntil(&partner.arrived, own.arrived.Load()+1)
		sleepAtLocks()
	}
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

// sleepAtLocks makes the caller sleep if it finds a sync.Mutex locked, which gives its rival the time for a whole delivery. The
// caller would usually spin and get the lock after one call of the rival. But Go spins only if the processor has no other goroutine
// to run. An idle processor takes that goroutine after some microseconds, so it has to be started right before the call.
func sleepAtLocks() { go func() {}() }

func (m *Meeting) exit() {
	if m != nil {
		m.inside.Add(-1)
	}
}

// Overlaps returns how often both workers were inside the store. raced is false if one of them had no call to make.
func (m *Meeting) Overlaps() (n int, raced bool) {
	return int(m.overlaps.Load()), m.seats[0].entered.Load() && m.seats[1].entered.Load()
}
