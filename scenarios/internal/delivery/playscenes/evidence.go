package playscenes

import (
	"cmp"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
)

// evidence is all that the kit knows about one violation. [next] reads nothing else.
type evidence struct {
	violation
	reruns []rerun // in their order
}

// violation describes the run that has failed first.
type violation struct {
	// isProved says that the log shows harm, such as a doubled effect. Any other violation is a timeout, which more time might undo.
	isProved bool
	// needsHeartbeat says that the code renews its claims. On a slow machine a heartbeat comes late, and right code doubles an effect.
	needsHeartbeat bool
	hasOverdueJob  bool
	// hadShortWait says that the overdue job had met a fault, and got only the time of a clean job.
	hadShortWait bool
	// longPause is the time for which the test's process got no processor, if that can explain a timeout. Otherwise it is zero.
	longPause time.Duration

	taken    Shortcuts // by the run
	optional Shortcuts // those that the test can do without
	// examined are the shortcuts about which the control runs of an earlier violation have decided.
	examined Shortcuts
}

// rerun is a further run, with its result.
type rerun struct {
	kind    rerunKind
	allowed Shortcuts // for withSuspects and withFewerSuspects
	result  result
}

// rerunKind says what a rerun changes. All kinds but the first are control runs: they look for the cause of the violation.
type rerunKind int

const (
	// alone repeats the plan on new workers, with no other plan beside it, and without shortcuts. It still ages a pause that
	// is too long to wait for.
	alone rerunKind = iota + 1
	// patiently repeats a plan that has timed out alone, and gives it all the time that the test allows.
	patiently
	// withLongWait repeats a plan whose job was overdue once, to see whether chance makes that job late. It takes no shortcut.
	withLongWait
	// withWarmWorkers gives the plan job workers that have handled a message, and takes no other shortcut.
	withWarmWorkers
	// withSuspects takes the shortcuts of the failed run again. It fails only if it shows the same violation.
	withSuspects
	// withFewerSuspects leaves some of those shortcuts out.
	withFewerSuspects
	// withTwoWorkers is a probe, and no run of the plan. It fails if the workers use each other's connections.
	withTwoWorkers
	// allScenes plays each scene again, after the test has given up some shortcuts.
	allScenes
	// sideBySide repeats the plan beside the plans that ran with it.
	sideBySide
)

// result is how a rerun has ended.
type result int

const (
	notRun result = iota
	passed
	// failed says that the rerun shows a violation. For a rerun of several plans, that violation is already confirmed.
	failed
	// timedOut says that a message did not end in time. For a rerun of several plans, the plan has then passed alone.
	timedOut
	// wasLate says that the plan has passed, and its job has needed more time than the first run gave it.
	wasLate
	// broken says that the kit could not make a control run.
	broken
)

// evidenceOf describes a violation before its first rerun.
func (s *Series) evidenceOf(o *Outcome) evidence {
	v := violation{
		isProved:       o.IsProof(),
		needsHeartbeat: o.Log.Has(deliverylog.RenewsClaims),
		hasOverdueJob:  o.Log.Has(deliverylog.JobOverdue),
		hadShortWait:   o.JobWait.WasCutShort,
		taken:          o.Shortcuts,
		optional:       s.Optional,
		examined:       s.examined,
	}
	recovery := s.Config.Recovery()
	shortestTimer := min(cmp.Or(o.Log.Lease, recovery), recovery)
	v.longPause = s.Pauses.Explaining(o.began, o.ended, shortestTimer)
	return evidence{violation: v}
}

// restsOnTime reports whether a slow worker can explain the violation.
func (v violation) restsOnTime() bool { return !v.isProved || v.needsHeartbeat }

// took reports whether the run took one of these shortcuts, and the test can do without it.
func (v violation) took(some Shortcuts) bool { return (v.taken & v.optional).Has(some) }

// suspects returns the shortcuts that a control run can take or leave out.
func (v violation) suspects() Shortcuts {
	suspects := v.taken & v.optional & controllable
	if v.hasOverdueJob { // each wait for a job ages the data, so ageing explains nothing
		suspects &^= Aged
	}
	return suspects
}

// count returns the number of reruns of a kind.
func (e evidence) count(kind rerunKind) (n int) {
	for _, r := range e.reruns {
		if r.kind == kind {
			n++
		}
	}
	return n
}

// has reports whether a rerun of this kind has ended with this result.
func (e evidence) has(kind rerunKind, ended result) bool {
	return slices.ContainsFunc(e.reruns, func(r rerun) bool { return r.kind == kind && r.result == ended })
}

// endsWith is [evidence.has] for the latest rerun.
func (e evidence) endsWith(kind rerunKind, ended result) bool {
	if len(e.reruns) == 0 {
		return false
	}
	latest := e.reruns[len(e.reruns)-1]
	return latest.kind == kind && latest.result == ended
}

// resultWith returns the result of the control run that took exactly these suspects.
func (e evidence) resultWith(allowed Shortcuts) result {
	for _, r := range e.reruns {
		if r.kind == withFewerSuspects && r.allowed == allowed {
			return r.result
		}
	}
	return notRun
}
