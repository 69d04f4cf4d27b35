package handlertest

import (
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/jobs"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
)

// mode says how a plan runs.
type mode struct {
	shortcuts  playscenes.Shortcuts // that the run may take
	control    playscenes.Control
	purpose    purpose
	jobPurpose jobs.Purpose

	realTimeUpTo time.Duration // a shorter pause passes in real time, even if the data could be aged
	waitsUpTo    time.Duration // a longer pause in real time ends the run with [rig.ErrMustWait]; 0: none does
	patience     time.Duration // for a refused message or an overdue job, beyond the usual few leases
	extraWait    time.Duration // see instance.Group.ExtraWait

	meeting *meeting  // nil: the deliveries begin one after the other
	lane    *rig.Lane // nil: the plan takes one of the lanes that the test keeps

	waitsInBackground bool // the plan can begin again there if it has to wait for a slow sweeper
	takesStandby      bool // a new worker may have started before the plan
	sparesJobWorker   bool // a crash only cuts the web process off, and its job worker goes on
	keepsNewWorkers   bool // for the next plan, although this one may not reuse any
}

// purpose says what the kit wants to know from a run.
type purpose int

const (
	judging purpose = iota
	searching
	// probing leaves a delivery as it is if it does not return soon. The next two do that, too.
	probing
	probingKeys        // only the keys of Redis are aged, and no table
	probingConnections // all workers start, although the plan has no steps yet
	measuringWindow    // no message comes once more at the end
)

// withIdleWorkers runs a plan alone, on workers that earlier plans have left. Each other mode is a change of this one.
func (s *suite) withIdleWorkers() mode {
	offsets := s.Allowed() & playscenes.AnyOffset
	return mode{shortcuts: playscenes.ReusedWorkers | playscenes.KeptJobWorkers | offsets}
}

// sideBySide lets other plans run on the same data, so the plan can neither age nor watch it.
func (s *suite) sideBySide() mode { return s.withIdleWorkers().with(playscenes.Parallel) }

// quickly is for the many plans that run alone. Their violations are confirmed faithfully.
func (s *suite) quickly() mode {
	m := s.withIdleWorkers().with(playscenes.ReusedBackends)
	m.takesStandby = true
	return m
}

// faithfully takes no shortcut. It ages only what is too long to wait for.
func faithfully() mode { return mode{realTimeUpTo: shortWait} }

func (m mode) with(shortcuts playscenes.Shortcuts) mode { return m.withIf(shortcuts, true) }

// withIf allows the shortcuts if the condition holds, and forbids them otherwise.
func (m mode) withIf(shortcuts playscenes.Shortcuts, holds bool) mode {
	m.shortcuts = m.shortcuts&^shortcuts | shortcuts.If(holds)
	return m
}

func (m mode) onNewWorkers() mode { return m.withIf(playscenes.ReusedWorkers, false) }

func (m mode) in(l *rig.Lane) mode {
	m.lane = l
	return m
}

func (m mode) forPurpose(p purpose) mode {
	m.purpose = p
	return m
}

func (m mode) may(shortcut playscenes.Shortcuts) bool { return m.shortcuts.Has(shortcut) }

// isAlone reports whether the plan has its lane to itself, so that the data can be aged and watched.
func (m mode) isAlone() bool { return !m.may(playscenes.Parallel) }

func (m mode) needsNewWorkers() bool { return !m.may(playscenes.ReusedWorkers) }

func (m mode) isProbe() bool {
	return m.purpose == probing || m.purpose == probingKeys || m.purpose == probingConnections
}
