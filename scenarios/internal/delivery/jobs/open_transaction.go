package jobs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
)

// A transaction can tell aged data from time that has passed: its now() stands still, and so does its snapshot. So a job with an
// open transaction outlasts its lease in real time. If the lease is too long for that, the kit ages the data all the same, and
// asks for a shorter lease if the transaction compares a time.

// longestAwaitedLease is what the kit measures for a lease of one minute.
const longestAwaitedLease = 2 * commonLease

// WouldNoticeAgeing reports whether a pause has to pass in real time, because a stalled job has a transaction open.
func (t *Tracker) WouldNoticeAgeing(pause time.Duration) bool {
	isInTransaction := func(w *Worker) bool { return w.process.instance.InTransaction() }
	return pause <= longestAwaitedLease && slices.ContainsFunc(t.stalledWorkers(), isInTransaction)
}

// awaitsLease reports whether such a pause is long.
func (p *Profile) awaitsLease() bool { return commonLease <= p.lease && p.lease <= longestAwaitedLease }

// askForShorterLease is for a job whose transaction has a stored time in a condition.
func (p *Profile) askForShorterLease() {
	if p.lease <= longestAwaitedLease {
		return
	}
	stops := p.stops[1:p.stopsPerJob]
	for len(stops) > 0 && stops[0].inTransaction { // nobody has a lease before the claim has committed
		stops = stops[1:]
	}
	for _, s := range stops {
		_, condition, _ := strings.Cut(strings.ToLower(s.kind), "where")
		isInCondition := func(c ageing.Column) bool {
			return statement.Mentions(s.kind, c.Table) && statement.Mentions(condition, c.Name)
		}
		if s.inTransaction && slices.ContainsFunc(p.rig.First.Data.Times(), isInCondition) {
			p.rig.Undecided(note.LongLease, fmt.Sprintf("a stalled job has to outlast its lease of up to %s in real time, "+
				"because its transaction compares a time in %q. Give your jobs a lease of at most 1m in the test", observe.Short(p.lease), s.name))
			return
		}
	}
}

// ErrLocked says that the data could not be aged under a stalled job.
var ErrLocked = errors.New("a stalled job has locked the data")

// AgeUnderStalledJob tries to age the data although a stalled job has a transaction open. That works unless the job has locked a row
// with a time, and then no other worker could take that row either.
func (t *Tracker) AgeUnderStalledJob(ctx context.Context, by time.Duration) error {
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
