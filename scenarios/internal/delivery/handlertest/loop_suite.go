package handlertest

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/envelope"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// loopSuite is the [rig.Entry] of a consume loop. It differs from that of a handler in the methods of this file.
type loopSuite struct{ *suite }

// asLoop gives the suite what the loop's own test has learned.
func (s *suite) asLoop(l *Loop) loopSuite {
	s.loop = l
	s.program = loopProgram{l}
	s.broker = l
	s.workers.fetch = true
	s.Profile = l.Profile
	s.Sender.Body = l.Body
	s.found = nil // the loop's own test has played the usual scenes
	l.isSearched = false
	return loopSuite{s}
}

const errSharedByConsumers unsearchable = "the consumers use each other's connections; keep them in the function of the loop, and not in a variable of the package"

func (s loopSuite) SetUp(ctx context.Context) error {
	if err := s.setUpFirstLane(ctx); err != nil {
		return err
	}
	if err := s.probeCommits(ctx); err != nil {
		return err
	}
	if err := s.jobs.LearnPolls(ctx); err != nil {
		return err
	}
	borrowers, err := s.findBorrowers(ctx)
	if err != nil {
		return err
	}
	if borrowers.first || borrowers.second {
		return errSharedByConsumers
	}
	s.workers.isOneProcess = s.Config.OneInstance
	return s.setUpWatches(ctx)
}

func (s loopSuite) Learn(ctx context.Context, series *playscenes.Series) (*checker.Report, error) {
	if ended, err := s.suite.Learn(ctx, series); ended != nil || err != nil {
		return ended, err
	}
	s.loop.isSearched = true
	series.OtherTier = plan.Loop
	return nil, nil
}

// PlayPatiently plays nothing, because a message that does not end may come from the brokers of package solo.
func (s loopSuite) PlayPatiently(_ context.Context, stuck *playscenes.Outcome) (*playscenes.Outcome, error) {
	return nil, s.loop.whySearchEnds(stuck)
}

// Scenes returns the failures after the end of a lease. They lie beyond the least bound of the search, and the plans on a
// shared broker never age the claim of a live worker.
func (s loopSuite) Scenes() [][]playscenes.Scene {
	if s.Claimless || s.Upstream == "" {
		return nil
	}
	scenes := append(s.lateFailures(), s.lateRequests()...)
	for i := range scenes {
		scenes[i].Random, scenes[i].Otherwise = true, nil // the pass does not list them
	}
	return [][]playscenes.Scene{scenes}
}

// probeCommits finds out whether the loop commits at once, and whether its requests depend on the offset.
func (s loopSuite) probeCommits(ctx context.Context) error {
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

// Describe lists what the search leaves out.
func (s loopSuite) Describe(r *checker.Report) {
	s.keepEarlyEvidence(r)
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
