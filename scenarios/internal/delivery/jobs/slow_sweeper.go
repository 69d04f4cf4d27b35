package jobs

import (
	"fmt"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
)

// SweeperTimeout outlasts a sweeper that runs once a minute, unless the test sets another time.
func (p *Profile) SweeperTimeout() time.Duration {
	const overAMinute = 65 * time.Second
	if recovery := p.rig.Config.Loop.Recovery; recovery > 0 {
		return max(recovery, p.deferredWork())
	}
	return max(overAMinute, p.deferredWork())
}

// JobWait is how the plan has waited for a job that had met a fault.
func (t *Tracker) JobWait() playscenes.JobWait { return t.jobWait }

// noteWait records a wait in real time that has just ended. If it shows that retries can be late, all later plans wait longer.
func (w *wait) noteWait(lasted, limit time.Duration) {
	if !w.hasBrokenJob() {
		return
	}
	p := w.profile
	w.jobWait = playscenes.JobWait{Lasted: lasted, WasCutShort: w.isLate() && limit < p.SweeperTimeout()}
	if w.mode.WaitsLong && w.progress == Done && lasted > p.deferredWork() {
		p.retryLate.Store(true)
		p.observeLongerWait()
	}
}

func (p *Profile) observeLongerWait() {
	p.rig.Observe(fmt.Sprintf("after a fault a job took more than %s, so the kit waited longer", observe.Short(p.deferredWork())))
}

func (p *Profile) announceLongWait() {
	p.rig.SayWaiting(p.SweeperTimeout(), "a sweeper takes up the job")
}

// repeatableWait is what a red test spends on one further row of its table.
const repeatableWait = 10 * time.Second

// WouldAwaitSweeper reports whether [Profile.AwaitSlowSweeper] would take a long wait.
func (p *Profile) WouldAwaitSweeper() bool {
	return p.SweeperTimeout() > repeatableWait && !p.areSlow.Load() && !p.areUnaged.Load()
}

// AwaitSlowSweeper gives an overdue job as long as a slow sweeper takes, and returns the outcome that counts. replay runs the plan
// again with that patience. hasBegun says that this run is under way.
func (p *Profile) AwaitSlowSweeper(overdue *playscenes.Outcome, hasBegun bool, replay func() (*playscenes.Outcome, error)) (*playscenes.Outcome, error) {
	if p.waitedInVain.Load() && p.SweeperTimeout() > repeatableWait && !hasBegun {
		return overdue.LeaveUnconfirmed("The kit had waited in vain for a sweeper, and did not wait again."), nil
	}
	patient := overdue
	if !p.areSlow.Load() && !p.areUnaged.Load() { // otherwise an earlier plan has shown what patience brings
		if !hasBegun {
			p.AnnounceWait(overdue)
		}
		var err error
		patient, err = replay()
		if err != nil {
			return overdue, err
		}
	}
	if !patient.Violated() {
		p.areSlow.Store(true)
		p.observeLongerWait()
		return patient, nil
	}

	whyLeaseMayLast := patient.Unmoved
	if !p.ages() {
		whyLeaseMayLast = "the kit cannot age the data: " + p.test.WhyNotAged()
	}
	if patient.IsProof() || whyLeaseMayLast == "" {
		p.waitedInVain.Store(!patient.IsProof())
		return patient, nil
	}
	p.areUnaged.Store(true)
	return patient.AddFact(deliverylog.LeaseUnknown, whyLeaseMayLast), nil
}

// AnnounceWait tells the user why nothing seems to happen.
func (p *Profile) AnnounceWait(overdue *playscenes.Outcome) {
	r := p.rig
	seen := overdue.Report.Reasons[0]
	p.sayWaiting(fmt.Sprintf("%s, unless a sweeper does the job. %s", seen.Wrong, seen.Sentence))
	mayBeDeadLetter := !observe.Has(r.Harness, adapters.FindsDeadLetter) && !overdue.Log.Has(deliverylog.WorkerCrashed)
	if r.Config.Progress != nil && mayBeDeadLetter {
		r.Config.Progress(r.Name + `: if a job may end in a state such as "failed", name that state with DeadLetters, ` +
			"and the kit does not wait for it")
	}
}

// sayWaiting tells the user what the kit has seen, and that it now waits for a sweeper.
func (p *Profile) sayWaiting(seen string) {
	r := p.rig
	if r.Config.Progress != nil {
		r.Config.Progress(r.Name + ": so far: " + seen)
	}
	p.announceLongWait()
}
