package looptest

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// hooksOf follows the commits of a consumer, and breaks those that the plan names.
func (x *execution) hooksOf(ctx context.Context, c *consumer) adapters.CommitHooks {
	return adapters.CommitHooks{
		Before: func(commit adapters.Commit) adapters.CommitAnswer {
			due := x.dueBefore(c, commit)
			if x.inject(ctx, due) == plan.Crash {
				x.crash(c, due[0].message)
				return adapters.RefuseCommit
			}
			return x.answer(c, commit)
		},
		After: func(commit adapters.Commit) {
			if m := x.commit(c, commit); m != nil {
				x.crash(c, m)
			}
		},
	}
}

// dueBefore returns the faults that wait after an effect at which the kit cannot stop. The commit stands for that place.
func (x *execution) dueBefore(c *consumer, commit adapters.Commit) (due []place) {
	x.lockPublished()
	defer x.Mu.Unlock()
	for _, m := range x.passedBy(commit) {
		if d := c.latest[m]; d != nil && !x.suite.stopsAtEffects.Load() {
			due = append(due, d.dueAtPoint(nil, plan.AfterEffect)...)
		}
	}
	return due
}

// answer decides whether a commit passes, is refused, or loses its reply.
func (x *execution) answer(c *consumer, commit adapters.Commit) adapters.CommitAnswer {
	x.Mu.Lock()
	defer x.Mu.Unlock()
	for _, m := range x.passedBy(commit) {
		for _, f := range m.faults {
			if f.answer == adapters.PassCommit || !x.isArmed(f) {
				continue
			}
			x.fire(f)
			if f.answer == adapters.RefuseCommit {
				x.Add(c.eventOf(commit, m, deliverylog.RefusedCommit))
			} else {
				c.lostCommitReplies[commit.Partition] = f
			}
			return f.answer
		}
	}
	return adapters.PassCommit
}

// passedBy returns the messages that have a copy which this commit is the first to cover. The caller holds x.Mu.
func (x *execution) passedBy(commit adapters.Commit) (passed []*message) {
	isNewlyCovered := func(at position) bool {
		return at.partition == commit.Partition && commit.Has(at.offset) && !x.committed[at.partition].Has(at.offset)
	}
	for _, m := range x.messages {
		if slices.ContainsFunc(m.copies, isNewlyCovered) {
			passed = append(passed, m)
		}
	}
	return passed
}

// commit notes an accepted commit. It returns the message at which the consumer crashes now; nil: it lives on.
func (x *execution) commit(c *consumer, commit adapters.Commit) (crashAt *message) {
	x.lockPublished()
	defer x.Mu.Unlock()
	what := deliverylog.OffsetCommitted
	if f := c.lostCommitReplies[commit.Partition]; f != nil {
		delete(c.lostCommitReplies, commit.Partition)
		what = deliverylog.UnseenCommit
		if f.Fault == plan.Crash {
			crashAt = x.messages[f.Key-1]
		}
	}
	passed := x.passedBy(commit)
	if !x.suite.Loop.Acks && commit.Next < x.committed[commit.Partition].Next {
		x.Add(deliverylog.Event{Worker: c.Env.Worker, What: deliverylog.CommittedBack, Partition: commit.Partition, Offset: commit.Next})
	}
	x.committed[commit.Partition].Add(commit)
	for _, m := range passed {
		x.Add(c.eventOf(commit, m, what))
		if m.attempts.passedAt.IsZero() {
			m.attempts.passedAt = time.Now()
		}
		if d := c.latest[m]; d != nil {
			d.ended = true
		}
	}
	if what == deliverylog.UnseenCommit && crashAt == nil && len(passed) > 0 {
		x.noteCutBucket(c, passed[0])
	}
	x.suite.commits.Store(true)
	return crashAt
}

func (c *consumer) eventOf(commit adapters.Commit, m *message, what deliverylog.Step) deliverylog.Event {
	return deliverylog.Event{Message: m.number, Worker: c.Env.Worker, What: what, Partition: commit.Partition, Offset: commit.Next - 1, Detail: commit.Detail}
}
