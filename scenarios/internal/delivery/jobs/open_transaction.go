package jobs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
)

// A transaction can tell aged data from time that has passed: its now() stands still, and so does its snapshot. So a job with an
// open transaction outlasts its lease in real time. If the lease is too long for that, the kit ages the data all the same, and
// asks for a shorter lease if the transaction may read or change a table with times.

// longestAwaitedLease is what the kit measures for a lease of one minute.
const longestAwaitedLease = 2 * commonLease

// WouldNoticeAgeing reports whether a pause has to pass in real time, because a stalled job has a transaction open.
func (t *Tracker) WouldNoticeAgeing(pause time.Duration) bool {
	isInTransaction := func(w *Worker) bool { return w.process.instance.InTransaction() }
	return pause <= longestAwaitedLease && !t.profile.agesOnlyKeys() && slices.ContainsFunc(t.stalledWorkers(), isInTransaction)
}

// awaitsLease reports whether such a pause is long.
func (p *Profile) awaitsLease() bool {
	return commonLease <= p.lease && p.lease <= longestAwaitedLease && !p.agesOnlyKeys()
}

// askForShorterLease asks before the first scene whose transaction could notice the aged data.
func (p *Profile) askForShorterLease(ctx context.Context) error {
	if p.lease <= longestAwaitedLease || p.agesOnlyKeys() {
		return nil
	}
	ways, err := p.rig.First.Data.WaysToTimes(ctx)
	for _, s := range p.stops[p.firstWithLease-1 : p.stopsPerJob] {
		mentions := func(name string) bool { return statement.Mentions(s.kind, name) }
		takesWay := func(way observe.Way) bool { return mentions(way.Name) && (way.Verb == "" || mentions(way.Verb)) }
		if s.inTransaction && slices.ContainsFunc(ways, takesWay) {
			p.rig.Undecided(note.LongLease, fmt.Sprintf("a stalled job has to outlast its lease of up to %s in real time, "+
				"because %q in its transaction may meet rows with times. Give your jobs a lease of at most 1m in the test", observe.Short(p.lease), s.name))
			break
		}
	}
	return err
}

// agesOnlyKeys reports whether the queue's times are on another server than the tables, where no transaction can notice them.
func (p *Profile) agesOnlyKeys() bool {
	return len(p.rig.MoreUpstreams) > 0 && p.rig.IgnoresTimesInTables()
}

// ErrLocked says that the data could not be aged under a stalled job.
var ErrLocked = errors.New("a stalled job has locked the data")

// AgeUnderStalledJob tries to age the data although a stalled job has a transaction open. That works unless the job has locked a row
// with a time, and then no other worker could take that row either.
func (t *Tracker) AgeUnderStalledJob(ctx context.Context, by time.Duration) error {
	if t.profile.agesOnlyKeys() {
		return t.run.Lane.Data.AgeKeys(ctx, by)
	}
	if len(t.profile.rig.MoreUpstreams) > 0 { // a failure on one server would leave the other one aged
		return ErrLocked
	}
	ctx, cancel := context.WithTimeout(ctx, 2*t.run.Group.Patience)
	defer cancel()
	if t.run.Lane.Data.Age(ctx, by) != nil {
		return ErrLocked
	}
	return nil
}
