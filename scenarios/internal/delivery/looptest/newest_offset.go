package looptest

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// offsetChooser is the [adapters.BrokerProxy] of a client that chooses by itself where a group without a commit begins.
type offsetChooser interface {
	// FirstFetch returns the offset at which it began to read the first partition.
	FirstFetch() (offset int64, has bool)
}

// offsetChoosers returns the clients that are a [offsetChooser]. The caller holds x.Mu.
func (x *execution) offsetChoosers() (clients []offsetChooser) {
	for _, c := range x.All {
		if client, is := c.Client.(offsetChooser); is {
			clients = append(clients, client)
		}
	}
	return clients
}

const startsAtNewest = "a restart before the first commit. The loop asks for the newest offset then, so it loses each message " +
	"that came before that restart; start at the oldest offset, or commit one before you deploy a new group or partition"

// reportNewestOffset adds a gap to a pass if a group without a commit begins at the newest offset. It fails no test.
func (s *suite) reportNewestOffset(ctx context.Context, r *checker.Report) {
	if !s.choosesStartOffset {
		return
	}
	skips, err := s.skipsWithoutCommit(ctx)
	switch {
	case err != nil:
		s.NotChecked(fmt.Sprintf("where the loop begins in a group without a commit (%v)", err))
	case skips:
		r.Gaps = slices.Insert(r.Gaps, 0, startsAtNewest)
		note.Add(r, note.Warning, "not tried: "+startsAtNewest)
	}
}

// skipsWithoutCommit starts the loop in a new group whose partition has a message. Plans never do that.
func (s *suite) skipsWithoutCommit(ctx context.Context) (bool, error) {
	p := sceneOf("", 1, "publish k1").Plan
	l, leave, err := s.Enter(ctx, s.needOf(p))
	if err != nil {
		return false, err
	}
	defer leave()
	x := s.newExecution(p, mode{lane: l, firstOffset: s.takeOffsets(p)})
	forget := func(ctx context.Context) error {
		const noCommit = -1
		return x.Broker.Rewind(ctx, 0, noCommit)
	}
	first, hasFetched := int64(0), false
	err = x.run(ctx, x.skipOffsets, forget, x.publishAll, x.startAll, func(ctx context.Context) error {
		x.wait(ctx, firstMessageTimeout, func() bool {
			if clients := x.offsetChoosers(); len(clients) > 0 {
				first, hasFetched = clients[len(clients)-1].FirstFetch()
			}
			return hasFetched || x.keepsReturning()
		})
		if !hasFetched {
			return errors.New("it fetched nothing")
		}
		return nil
	})
	return first > x.firstOffset, err
}
