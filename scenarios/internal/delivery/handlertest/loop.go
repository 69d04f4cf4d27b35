package handlertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/envelope"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/solo"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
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
	added.Withdrawn, added.Accepted = r.Withdrawn, r.Accepted
	added.Counts.Plans, added.Counts.Distinct = 0, 0
	if why := whyNotSearched(ctx, &r, err); why != "" {
		if c.Plan != "" {
			return checker.Report{}, fmt.Errorf("scenarios: %s: the plan cannot run, because %s", h.Name, why)
		}
		added.Search = cmp.Or(r.Search, &checker.Search{Workers: 2})
		added.Search.Why = why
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
		added.Doubts = append(added.Doubts, "the search ended beyond its least bound, because "+r.Search.Why)
	}
	return added, closeErr
}

// unsearchable is the reason why the schedules of a loop cannot be searched. Its text follows the word "because".
type unsearchable string

func (u unsearchable) Error() string { return string(u) }

func whyNotSearched(ctx context.Context, r *checker.Report, err error) string {
	const alone = "each consumer had a broker to itself, and then "
	why, isKnown := errors.AsType[unsearchable](err)
	switch {
	case ctx.Err() != nil:
		return "the time of the test ended"
	case isKnown:
		return string(why)
	case err != nil:
		return fmt.Sprintf("%sthe test failed (%v)", alone, err)
	case len(r.Reasons) > 0:
		return fmt.Sprintf("%sa message was %s although nothing was broken", alone, r.Reasons[0].Wrong)
	}
	return r.Limit
}

// scenesOfLoop returns the failures after the end of a lease. They lie beyond the least bound of the search, and the plans on a
// shared broker never age the claim of a live worker.
func (s *suite) scenesOfLoop() [][]playscenes.Scene {
	if s.Claimless || s.Upstream == "" {
		return nil
	}
	scenes := s.lateFailures()
	for i := range scenes {
		scenes[i].Random, scenes[i].Otherwise = true, nil // the pass does not list them
	}
	return [][]playscenes.Scene{scenes}
}

// probeLoop finds out whether the loop commits at once, and whether its requests depend on the offset.
func (s *suite) probeLoop(ctx context.Context) error {
	if s.loop == nil {
		return nil
	}
	const rounds = 3
	l := s.loop
	m := faithfully()
	roundsWithOffset := 0
	shortestLag := time.Hour
	l.isKnown.Store(false)
	for range rounds {
		err := s.execute(ctx, planOf("w1 deliver k1; w1 deliver k2"), m, func(_ context.Context, x *execution) error {
			d := x.lastDelivery() // if the loop commits on a timer, the second message has waited for a whole period
			if d.parts[0].message == 1 || !d.acknowledged(d.parts[0]) {
				shortestLag = time.Hour
				return nil
			}
			shortestLag = min(shortestLag, d.lag)
			l.sharesPartition = d.consumer.loop.SharesPartition()
			l.lag.Store(max(l.lag.Load(), int64(min(d.lag, maxCommitLag))))
			if d.sendsOffset() {
				roundsWithOffset++
			}
			return nil
		})
		if err != nil {
			return err
		}
		if shortestLag > 2*maxCommitLag {
			break
		}
	}
	if shortestLag > maxCommitLag {
		return unsearchable(fmt.Sprintf("the loop does not commit a message within %v of its work; commit at once in the test, or test its handler, too", maxCommitLag))
	}
	if roundsWithOffset == rounds {
		l.usesOffsets.Store(true)
	}
	l.isKnown.Store(true)
	return s.restore(ctx, s.First)
}

// sendsOffset reports whether a request has the offset of the delivery's message, or the next one.
func (d *delivery) sendsOffset() bool {
	offset, has := d.execution.offsets[d.parts[0].sent.ID]
	for _, stop := range d.Trace() {
		for _, form := range append(envelope.OnWire(strconv.FormatInt(offset, 10)), envelope.OnWire(strconv.FormatInt(offset+1, 10))...) {
			if has && stop.Request.Index(form) >= 0 {
				return true
			}
		}
	}
	return false
}

// overlaps reports whether the real broker can give two consumers two messages at once. Messages about one event have one key,
// and so one partition. It is true for a handler, where l is nil.
func (l *Loop) overlaps(ofOneEvent bool) bool {
	if l == nil || l.sharesPartition {
		return true
	}
	return l.Partitions > 1 && !ofOneEvent
}

// endsSearch returns an error for a message that did not end. A real broker may end it, for example by taking a partition away.
func (l *Loop) endsSearch(o *playscenes.Outcome) error {
	if l == nil || !o.Violated() || o.IsProof() {
		return nil
	}
	return unsearchable(fmt.Sprintf("a message did not end when %s, while each consumer had a broker to itself", o.Log.Scene))
}

// describeLoop lists what the search leaves out.
func (s *suite) describeLoop() {
	l := s.loop
	l.gaps = s.gapsOfSearch()
	add := func(holds bool, gap string) {
		if holds {
			l.gaps = append(l.gaps, gap)
		}
	}
	add(true, "schedules of two messages inside one consumer, as in a pool of workers")
	add(!l.overlaps(false) && l.Acks, "schedules with two messages, because the consumer's settings let only one instance have messages at a time")
	add(!l.overlaps(false) && !l.Acks, "schedules with two messages, because those of this test have one key, and so one partition (option Key)")
	add(l.hasMoved.Load(), "in schedules, the loss of a message that the loop has moved to a retry or a dead letter")
	add(l.hasSlept.Load(), fmt.Sprintf("in schedules, what the loop does after a pause of more than %v; the kit crashed it there", s.silenceTimeout(true).Round(timeout.CheckEvery)))
}
