package jobs

import (
	"fmt"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
)

// sweeperTimeout outlasts a sweeper that runs once a minute, unless the test sets another time.
func (p *Profile) sweeperTimeout() time.Duration {
	const overAMinute = 65 * time.Second
	if recovery := p.rig.Config.Loop.Recovery; recovery > 0 {
		return max(recovery, p.deferredWork())
	}
	return max(overAMinute, p.deferredWork())
}

// JobWait says how the wait for a job that had met a fault has ended.
func (t *Tracker) JobWait() playscenes.JobWait { return t.jobWait }

// noteOverdue takes the real time that the plan has given its jobs.
func (t *Tracker) noteOverdue(limit time.Duration) {
	if t.hasBrokenJob() && limit < t.profile.sweeperTimeout() {
		t.jobWait = playscenes.JobCutShort
	}
}

// noteDoneAfter takes the real time that the plan's jobs have needed.
func (t *Tracker) noteDoneAfter(waited time.Duration) {
	if t.hasBrokenJob() && waited > t.profile.deferredWork() {
		t.jobWait = playscenes.JobLate
		t.profile.noteSlowJobs()
	}
}

// noteSlowJobs gives the jobs of all later plans as long as a slow sweeper takes.
func (p *Profile) noteSlowJobs() {
	p.areSlow.Store(true)
	p.rig.Observe(fmt.Sprintf("after a fault a job took more than %s, so the kit waited longer", observe.Short(p.deferredWork())))
}

// AwaitSlowSweeper gives an overdue job as long as a slow sweeper takes, and returns the outcome that counts. replay runs the plan
// again with that patience.
func (p *Profile) AwaitSlowSweeper(overdue *playscenes.Outcome, replay func(patience time.Duration) (*playscenes.Outcome, error)) (*playscenes.Outcome, error) {
	patient := overdue
	if !p.areSlow.Load() && !p.areUnaged.Load() { // otherwise an earlier plan has shown what patience brings
		p.announceWait(overdue)
		var err error
		patient, err = replay(p.sweeperTimeout())
		if err != nil {
			return overdue, err
		}
	}
	if !patient.Violated() {
		p.noteSlowJobs()
		return patient, nil
	}

	whyLeaseMayLast := patient.Unmoved
	if !p.ages() {
		whyLeaseMayLast = "the kit cannot age the data: " + p.test.WhyNotAged()
	}
	if patient.IsProof() || whyLeaseMayLast == "" {
		return patient, nil
	}
	p.areUnaged.Store(true)
	return patient.AddFact(model.LeaseUnknown, whyLeaseMayLast), nil
}

func (p *Profile) announceWait(overdue *playscenes.Outcome) {
	r := p.rig
	seen := overdue.Report.Reasons[0]
	p.sayWaiting(fmt.Sprintf("%s, unless a sweeper does the job. %s", seen.Wrong, seen.Sentence))
	mayBeDeadLetter := !observe.Has(r.Harness, adapters.FindsDeadLetter) && !overdue.Log.Has(model.WorkerCrashed)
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
	r.SayWaiting(p.sweeperTimeout(), "a sweeper takes up the job")
}
