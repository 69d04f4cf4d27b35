package looptest

import (
	"context"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
)

// hooksOf follows the commits of an instance, and breaks those that the plan names.
func (x *execution) hooksOf(ctx context.Context, i *instance) adapters.CommitHooks {
	return adapters.CommitHooks{
		Before: func(c adapters.Commit) adapters.CommitAnswer { return x.beforeCommit(i, c) },
		After: func(c adapters.Commit) {
			if f := x.commit(i, c); f != nil && f.Fault == plan.Crash {
				x.crash(ctx, i, model.DeliveryEvent{Message: f.Key, Worker: i.worker, What: model.WorkerCrashed})
			}
		},
	}
}

func (x *execution) beforeCommit(i *instance, c adapters.Commit) adapters.CommitAnswer {
	x.publishing.Lock()
	defer x.publishing.Unlock()
	x.mu.Lock()
	defer x.mu.Unlock()
	f := x.faultAtCommit(c)
	if f == nil {
		return adapters.PassCommit
	}
	f.left, f.fired = f.left-1, true
	if f.Fault == plan.CommitRefused {
		x.add(model.DeliveryEvent{Message: f.Key, Worker: i.worker, What: model.RefusedCommit, Partition: c.Partition, Offset: c.Next - 1, Detail: c.Detail})
		return adapters.RefuseCommit
	}
	i.unseen[c.Partition] = f
	return adapters.LoseCommitReply
}

// faultAtCommit returns the fault of a message that the commit would pass. The caller holds x.mu.
func (x *execution) faultAtCommit(c adapters.Commit) *fault {
	for _, m := range x.messages {
		for _, f := range m.faults {
			if !x.healed && f.left > 0 && f.isAtCommit() && m.isPassedBy(c, x.committed[c.Partition]) {
				return f
			}
		}
	}
	return nil
}

// isPassedBy reports whether a commit passes a copy of the message. from is what was committed before.
func (m *message) isPassedBy(c adapters.Commit, from adapters.Progress) bool {
	for _, at := range m.copies {
		if at.partition == c.Partition && c.Has(at.offset) && !from.Has(at.offset) {
			return true
		}
	}
	return false
}

// commit notes an accepted commit, and returns the fault that happens to it.
func (x *execution) commit(i *instance, c adapters.Commit) *fault {
	x.mu.Lock()
	defer x.mu.Unlock()
	f, what := i.unseen[c.Partition], model.OffsetCommitted
	if f != nil {
		delete(i.unseen, c.Partition)
		what = model.UnseenCommit
	}
	for _, m := range x.messages {
		if m.isPassedBy(c, x.committed[c.Partition]) {
			x.add(model.DeliveryEvent{Message: m.number, Worker: i.worker, What: what, Partition: c.Partition, Offset: c.Next - 1, Detail: c.Detail})
		}
	}
	x.suite.commits.Store(true)
	x.committed[c.Partition].Add(c)
	return f
}

// isPassed reports whether the group has finished every copy of a message.
func (x *execution) isPassed(m *message) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return m.isBefore(x.committed)
}

// isBefore reports whether every copy of the message is committed. A shorter plan may publish no copy.
func (m *message) isBefore(committed []adapters.Progress) bool {
	for _, at := range m.copies {
		if !committed[at.partition].Has(at.offset) {
			return false
		}
	}
	return true
}
