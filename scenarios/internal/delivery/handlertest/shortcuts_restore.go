package handlertest

import (
	"context"
	"errors"
	"slices"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// This file restores the data between plans. A worker outlives that, unless it keeps something of the data in its memory.

func (s *suite) restore(ctx context.Context, l *rig.Lane) (err error) {
	if s.clean.remembersData {
		err = s.closeIdle(ctx, l)
	}
	if l.Data.Restores() { // clean deliveries have to differ in their offsets, so that a stored one is masked
		const distinctOffsets = 61
		s.stateOf(l).offsets.Store(s.workers.restores.Add(1) % distinctOffsets)
	}
	return errors.Join(err, l.Data.Restore(ctx))
}

// reset makes the messages of a plan new again, to its workers and to the data.
func (x *execution) reset(ctx context.Context) error {
	for _, c := range x.usedConsumers {
		c.Kill()
	}
	return errors.Join(x.end(ctx), x.suite.restore(ctx, x.Lane), x.Lane.Data.Seed(ctx, x.messages))
}

// holdsLocks reports whether a transaction is open. It could block the kit's own writes.
func (x *execution) holdsLocks() bool {
	return slices.ContainsFunc(x.usedConsumers, (*consumer).InTransaction)
}

// endLeakedTransaction kills the only worker of a plan if it still holds locks after its work. It spares a job worker, whose open
// transaction may be that of a poll.
func (x *execution) endLeakedTransaction(ctx context.Context) {
	if x.holdsLocks() && !x.suite.workers.doJobs {
		x.usedConsumers[0].Kill()
		x.Group.Settle(ctx, timeout.Grace)
	}
}

// tryRestore has one worker handle a message before a restore, and a second message after it. If the second changes less, the
// worker has kept something of the old data. Job workers have [suite.tryKeepingWorkers] instead, which waits for their jobs.
func (s *suite) tryRestore(ctx context.Context) error {
	if !s.First.Data.Restores() || s.workers.doJobs {
		return nil
	}
	const failed = -1 // less than any number of changes
	changes := [2]int{failed, failed}
	for i := range changes {
		err := s.execute(ctx, planOf("w1 deliver k1"), s.quickly(), func(ctx context.Context, x *execution) error {
			found, err := s.First.Data.Read(ctx, x.messages)
			if err != nil || !x.happened(1, deliverylog.Acknowledged) || x.holdsLocks() {
				return err
			}
			if err := errors.Join(s.restore(ctx, s.First), s.First.Data.Seed(ctx, x.messages)); err != nil {
				return err
			}
			start, err := s.First.Data.Read(ctx, x.messages)
			changes[i] = found.Changes(start)
			return err
		})
		if err != nil {
			return err
		}
	}
	s.clean.remembersData = changes[1] < changes[0]
	if s.clean.remembersData {
		s.Observe("each plan got new workers, because one that had handled a message failed on restored data")
	}
	return s.restore(ctx, s.First)
}
