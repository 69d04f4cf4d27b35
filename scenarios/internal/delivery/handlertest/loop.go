package handlertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/solo"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
)

// This file searches the schedules of a consume loop. Its scenes have passed on a shared broker, so only a lost or a doubled effect
// counts here. Whatever else goes wrong may come from the brokers of package solo, and only ends the search.

// Loop is a consume loop with what its own test has learned.
type Loop struct {
	solo.Loop
	Profile  rig.Profile
	Body     func(adapters.Message) []byte
	Outgoing func(m adapters.Message, partition int) adapters.Outgoing
	// IsIn reports whether a value belongs to a message.
	IsIn func(m adapters.Outgoing, value []byte) bool
	// IsMoved reports whether an instance has passed its message on to a retry or a dead letter.
	IsMoved func(m adapters.Outgoing, published [][]byte, written []adapters.Elsewhere) bool
	// Skips says that the loop may skip a message that fails more than once.
	Skips bool

	isKnown         atomic.Bool  // the next two fields are measured
	sharesPartition bool         // see [solo.Sharer]
	lag             atomic.Int64 // the longest time between the work and its commit
	dropsCopies     atomic.Bool  // the broker drops the copy of a message that it has had
	usesOffsets     atomic.Bool  // its requests contain the offset, so each delivery of a message needs the same one
	hasMoved        atomic.Bool  // in some plan, it has moved a message to a retry or a dead letter
	hasSlept        atomic.Bool  // in some plan, it has fallen asleep; see [delivery.awaitEnd]

	mu        sync.Mutex
	followUps map[string]followUp // by the requests and replies of the delivery

	isSearched bool
	gaps       []string
}

// maxCommitLag is the longest time between the work and its commit with which a search ends in minutes.
const maxCommitLag = 300 * time.Millisecond

// RunLoop plays the kept plans of the tier handler, and searches the schedules. The report of a pass has only what these add to
// the loop's own plans.
func RunLoop(ctx context.Context, h *adapters.Harness, c *config.Config, l *Loop, found func(checker.Report)) (checker.Report, error) {
	own := *c
	own.NoRandomPlans = true
	l.followUps = map[string]followUp{}
	r, err := subject{h: h, c: &own, loop: l, found: found}.test(ctx)
	closeErr := l.Wait(ctx)

	isInconclusive := r.Verdict == checker.Inconclusive && err == nil
	isFinal := r.Verdict == checker.Violated || c.Plan != "" || isInconclusive
	failedBeforeSearch := r.Search == nil && err != nil
	switch {
	case !l.isSearched:
		r = checker.Report{Limit: r.Limit, Reasons: r.Reasons}
	case isFinal:
		r.Scenario = "loop"
		return r, errors.Join(err, closeErr)
	case failedBeforeSearch && ctx.Err() == nil && !errors.As(err, new(unsearchable)):
		return checker.Report{}, err // such as a kept plan that cannot be read
	}

	added := checker.Report{Verdict: checker.Pass, Search: r.Search, Counts: r.Counts, Effects: r.Effects, Doubts: r.Doubts, Gaps: l.gaps}
	// The summary shows the gaps of the loop's own plans, so only the kinds of the search's doubts count.
	added.Notes = slices.DeleteFunc(r.Notes, func(n checker.Note) bool {
		explainsShortfall := note.Remedy(n.Kind) != "" || n.Kind == checker.WorkMissing
		return !explainsShortfall && !slices.Contains(r.Doubts, n.Text)
	})
	added.Withdrawn, added.Accepted = r.Withdrawn, r.Accepted
	added.Table = r.Table
	added.Counts.Plans, added.Counts.Distinct = 0, 0
	if kind, why := whyNotSearched(ctx, &r, err); why != "" {
		if c.Plan != "" {
			return checker.Report{}, fmt.Errorf("scenarios: %s: the plan cannot run, because %s", h.Name, why)
		}
		added.Search = cmp.Or(r.Search, &checker.Search{Workers: 2})
		added.Search.Why = note.Add(&added, kind, why)
	}
	if r.Search == nil {
		return added, closeErr
	}
	gap := search.Gap(r.Search)
	if gap != "" {
		added.Gaps = append(added.Gaps, gap)
	}
	endedWithError := err != nil && ctx.Err() == nil
	if endedWithError && (r.Search.Main != nil || gap == "") {
		note.Doubt(&added, note.LoopNotSearched, "the search ended beyond its least bound, because "+r.Search.Why)
	}
	return added, closeErr
}

// unsearchable is the reason why the schedules of a loop cannot be searched. Its text follows the word "because".
type unsearchable string

func (u unsearchable) Error() string { return string(u) }

func whyNotSearched(ctx context.Context, r *checker.Report, err error) (note.Kind, string) {
	const alone = "each consumer had a broker to itself, and then "
	why, isKnown := errors.AsType[unsearchable](err)
	switch {
	case ctx.Err() != nil:
		return checker.WorkMissing, "the time of the test ended"
	case why == errSharedByConsumers:
		return note.OwnRemedy, string(why)
	case isKnown:
		return note.LoopNotSearched, string(why)
	case err != nil:
		return note.LoopNotSearched, fmt.Sprintf("%sthe test failed (%v)", alone, err)
	case len(r.Reasons) > 0:
		return note.LoopNotSearched, fmt.Sprintf("%sa message was %s although nothing was broken", alone, r.Reasons[0].Wrong)
	}
	return note.OwnRemedy, r.Limit
}

// overlaps reports whether the real broker can give two consumers two messages at once. Messages about one event have one key,
// and so one partition.
func (l *Loop) overlaps(haveSameKey bool) bool {
	if l.sharesPartition {
		return true
	}
	return l.Partitions > 1 && !haveSameKey
}

func (l *Loop) marksRedelivery() bool { return l.Acks }

// whySearchEnds returns an error for a message that did not end. A real broker may end it, for example by taking a partition away.
func (l *Loop) whySearchEnds(o *playscenes.Outcome) error {
	if !o.Violated() || o.IsProof() {
		return nil
	}
	return unsearchable(fmt.Sprintf("a message did not end when %s, while each consumer had a broker to itself", o.Log.Scene))
}
