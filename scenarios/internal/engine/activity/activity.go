// Package activity knows what a run is doing: its phase, its waits, and how far it is. The context of a run carries its [Meter].
package activity

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// Meter follows one run.
type Meter struct {
	began time.Time

	mu        sync.Mutex
	phase     string
	entered   time.Time                // the phase
	spent     map[string]time.Duration // in the earlier phases, by their names up to a comma
	played    int                      // of the phase's scenes
	scenes    int
	waits     []*wait // the oldest first
	longest   wait    // of those that have ended
	runs      int
	starts    int
	starting  int           // workers that are not ready yet
	since     time.Time     // when starting rose above zero
	startTime time.Duration // how long the run had waited for processes before since
}

type wait struct {
	until string
	began time.Time
	took  time.Duration
}

type meterKey struct{}

// New begins to follow a run.
func New(ctx context.Context) (context.Context, *Meter) {
	m := &Meter{began: time.Now(), entered: time.Now(), phase: "setting up"}
	return context.WithValue(ctx, meterKey{}, m), m
}

// Of returns the meter of a run. Outside of a run nobody reads it.
func Of(ctx context.Context) *Meter {
	if m, found := ctx.Value(meterKey{}).(*Meter); found {
		return m
	}
	return &Meter{began: time.Now()}
}

// Enter begins a phase, such as "measuring the lease".
func (m *Meter) Enter(phase string) { m.EnterScenes(phase, 0) }

// EnterScenes begins a phase that has so many scenes left.
func (m *Meter) EnterScenes(phase string, scenes int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.spent = m.spentSoFar()
	m.entered = time.Now()
	m.phase = phase
	m.played = 0
	m.scenes = scenes
}

// spentSoFar includes the current phase. The caller holds mu.
func (m *Meter) spentSoFar() map[string]time.Duration {
	name, _, _ := strings.Cut(m.phase, ",")
	spent := map[string]time.Duration{}
	maps.Copy(spent, m.spent)
	spent[name] += time.Since(m.entered)
	return spent
}

// LongPhases lists the phases that have taken a second or more, the longest first.
func (m *Meter) LongPhases() (phases []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	spent := m.spentSoFar()
	longestFirst := func(a, b string) int { return cmp.Compare(spent[b], spent[a]) }
	for _, name := range slices.SortedFunc(maps.Keys(spent), longestFirst) {
		if spent[name] >= time.Second {
			phases = append(phases, fmt.Sprintf("%s (%v)", name, spent[name].Round(time.Second)))
		}
	}
	return phases
}

// CountScene counts a scene of the phase. Those that run again after the last one do not count.
func (m *Meter) CountScene() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.played = min(m.played+1, m.scenes)
}

// Wait notes a wait until done is called. until completes "waiting until …".
func (m *Meter) Wait(until string) (done func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	w := &wait{until: until, began: time.Now()}
	m.waits = append(m.waits, w)
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.waits = slices.DeleteFunc(m.waits, func(other *wait) bool { return other == w })
		w.took = time.Since(w.began)
		if w.took > m.longest.took {
			m.longest = *w
		}
	}
}

// LongestWait returns the longest one that has ended.
func (m *Meter) LongestWait() (took time.Duration, until string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.longest.took, m.longest.until
}

// CountRun counts one run of a plan or a schedule, also one that only measures or confirms.
func (m *Meter) CountRun() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.runs++
}

// CountStart counts the start of a real process.
func (m *Meter) CountStart() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.starts++
}

// Starts returns how many real processes the run has started.
func (m *Meter) Starts() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.starts
}

// AwaitStart is [Meter.Wait] for processes that are not ready yet.
func (m *Meter) AwaitStart() (done func()) {
	waited := m.Wait("a process is ready")
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.starting == 0 {
		m.since = time.Now()
	}
	m.starting++
	return func() {
		waited()
		m.mu.Lock()
		defer m.mu.Unlock()
		m.starting--
		if m.starting == 0 {
			m.startTime += time.Since(m.since)
		}
	}
}

// StartTime is how long the run has waited for processes. Waits that overlap count once.
func (m *Meter) StartTime() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.starting > 0 {
		return m.startTime + time.Since(m.since)
	}
	return m.startTime
}

// String has the time, the phase, how much of it is left, and the oldest wait.
func (m *Meter) String() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	parts := []string{time.Since(m.began).Round(time.Second).String(), m.phase}
	if m.scenes > 0 {
		parts = append(parts, fmt.Sprint("scenes left: ", m.scenes-m.played))
	} else if m.runs > 0 { // the phase does not know its end
		parts = append(parts, fmt.Sprint("runs: ", m.runs))
	}
	if m.starts > 0 {
		parts = append(parts, fmt.Sprint("process starts: ", m.starts))
	}
	if len(m.waits) > 0 {
		w := m.waits[0]
		parts = append(parts, fmt.Sprintf("waiting for %v until %s", time.Since(w.began).Round(time.Second), w.until))
	}
	return strings.Join(parts, ", ")
}
