package worker

import (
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

// seat is the state of one worker in a meeting.
type seat struct {
	arrived, finished atomic.Int64 // how many messages
	entered           atomic.Bool  // the worker has made a call
	wake              chan struct{}
	spinsLeft         int
	spinTime          time.Duration // so far
	_                 [64]byte      // keeps the two seats in different cache lines
}

// A worker that yields makes room for its partner on the same core, where their calls cannot overlap. So it first spins for longer
// than a scheduler's time slice, for all its calls together. The count is for a testing/synctest bubble, where time stands still.
const (
	spinTimeout       = 50 * time.Millisecond
	maxSpins          = 20_000_000
	spinsPerClockRead = 1 << 10
)

// HasTwoCores reports whether two goroutines can run at the same moment.
func HasTwoCores() bool { return min(runtime.GOMAXPROCS(0), runtime.NumCPU()) > 1 }

// spinUntil waits until the partner's counter has reached n. It returns false if the worker has used up its spins or its time.
func (s *seat) spinUntil(counter *atomic.Int64, n int64) bool {
	var lastRead time.Time
	for spin := 1; counter.Load() < n; spin++ {
		s.spinsLeft--
		if s.spinsLeft < 0 || s.spinTime > spinTimeout {
			return false
		}
		if spin%spinsPerClockRead == 0 {
			now := time.Now()
			if !lastRead.IsZero() {
				s.spinTime += now.Sub(lastRead)
			}
			lastRead = now
		}
	}
	return true
}

// Meet makes the next calls of two workers race. They no longer see each other's new claims.
func Meet(first, second *Worker) *Meeting {
	m := &Meeting{}
	for i, w := range []*Worker{first, second} {
		if HasTwoCores() {
			m.seats[i].spinsLeft = maxSpins
		}
		w.Meeting = m
		w.all = slices.Clone(w.all)
		for k := range w.all {
			w.all[k] = slices.Clip(w.all[k])
		}
	}
	return m
}

// Open makes the workers' channels. Call it before they start, and on their clock, because a fake clock cannot move while a worker
// waits for a channel from outside its bubble.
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

// Join moves a worker to cores of its own. The worker calls it on its goroutine, before its first call.
func (m *Meeting) Join(worker int) (leave func()) {
	if !HasTwoCores() {
		return func() { m.Leave(worker) }
	}
	// Gosched moves this goroutine to the global queue. A busy processor takes it from there sooner than from the partner's queue.
	runtime.Gosched()
	restore := useOwnCores(worker)
	return func() {
		m.Leave(worker)
		restore()
	}
}

// Await returns when the partner has finished as many messages as this worker. It sleeps if that takes long, because the store may be slow.
func (m *Meeting) Await(worker int) {
	own, partner := m.seatsOf(worker)
	for !own.spinUntil(&partner.finished, own.finished.Load()) {
		<-own.wake
	}
}

// Finish notes that a worker has taken its steps for one message, even if they made no call.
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

func (m *Meeting) advance(worker int, messages int64) {
	own, partner := m.seatsOf(worker)
	own.arrived.Store(messages)
	own.finished.Store(messages)
	select {
	case partner.wake <- struct{}{}:
	default:
	}
}

// The worker that arrives last would always be first in the store. So it spins for a delay that differs from call to call.
const (
	distinctDelays = 16
	spinsPerDelay  = 8
)

// enter waits for the partner, right before the store's method.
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
	if isLast {
		delay := (n % distinctDelays) * spinsPerDelay
		for delay > 0 && m.inside.Load() == 0 {
			delay--
		}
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
