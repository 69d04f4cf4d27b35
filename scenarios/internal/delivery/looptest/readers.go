package looptest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// A loop may copy a failed message to another topic. This file decides whether such a copy is a retry or a dead letter.
//
// A copy is a retry, and so still under way, if the broker routes it back or if its reader attempts the effect. Any other
// copy is a dead letter, even if a reader takes it to raise an alert.

// reader identifies a consumer of another topic than that of the plan. Its name is empty if the topic has no consumer.
type reader struct{ topic, name string }

func readerOf(record adapters.Elsewhere) reader { return reader{record.Topic, record.Reader} }

// readers is what the suite knows about the consumers of other topics.
type readers struct {
	// ofCleanWork has the readers that get a copy although nothing fails. They may be a later stage of the work.
	ofCleanWork map[reader]bool

	probing sync.Mutex // held during [suite.probeReaders]
	// probed says of each reader whether it attempts the effect. It is nil until a plan needs the answer.
	probed atomic.Pointer[map[reader]bool]
}

// attempts records the loop's attempts to handle one message.
type attempts struct {
	last     time.Time // when the loop last worked on the message
	requests []string  // the texts of the requests up to the first failure
	failures int       // that the kit has injected into the handler
	passedAt time.Time // when a commit first passed the message; zero: none has
}

// noteRequest records a request that names the message. After a failure, the loop may name it only to report the failure.
// So a request counts as an attempt only if the first attempt sent it, too.
func (a *attempts) noteRequest(text string) {
	if a.failures == 0 {
		a.requests = playscenes.AppendNew(a.requests, text)
	}
	if slices.Contains(a.requests, text) {
		a.last = time.Now()
	}
}

// wasTriedAfter reports whether a record is a copy of the message, and the loop made an attempt after that copy was read.
func (m *message) wasTriedAfter(record adapters.Elsewhere) bool {
	wasRead := !record.ReadAt.IsZero()
	return wasRead && m.attempts.last.After(record.ReadAt) && m.isNamedIn(record)
}

// isUnderWay reports whether a record in another topic is a retry. If only [suite.probeReaders] can tell, it returns
// false and sets x.needsReaders, so that the plan runs again after the probe. The caller holds x.Mu.
func (x *execution) isUnderWay(record adapters.Elsewhere) bool {
	if record.IsRead {
		return true // the broker routes it back
	}
	s := x.suite
	hasReader := record.Reader != ""
	isLearning := !s.isLearned || x.probesReaders
	if isLearning || s.readers.ofCleanWork[readerOf(record)] {
		return hasReader
	}

	probed := s.readers.probed.Load()
	if probed == nil {
		_, isOutput := s.outputs[record.Topic]
		if hasReader || !isOutput { // the reader of a retry topic may still be starting
			x.needsReaders = true
		}
		return false
	}
	if attemptsEffect, wasProbed := (*probed)[readerOf(record)]; wasProbed {
		return attemptsEffect
	}
	return slices.ContainsFunc(x.messages, func(m *message) bool { return m.wasTriedAfter(record) })
}

// learnReadersOfCleanWork records the readers of the first plan, in which nothing fails. The caller holds x.Mu.
func (x *execution) learnReadersOfCleanWork() {
	seen := map[reader]bool{}
	for _, record := range x.elsewhere {
		seen[readerOf(record)] = true
	}
	x.suite.readers.ofCleanWork = seen
}

// probeReaders finds out which readers attempt the effect, and reports whether the copies have any reader.
//
// An ordinary plan cannot tell which consumer made an attempt, because its faults make the broker repeat messages. So
// one extra plan runs, once in a test. It has a single message, which keeps failing.
func (s *suite) probeReaders(ctx context.Context, lane *rig.Lane) (hasReaders bool, err error) {
	s.readers.probing.Lock()
	defer s.readers.probing.Unlock()
	if s.readers.probed.Load() == nil {
		if err := s.runReaderProbe(ctx, lane); err != nil {
			return false, err
		}
	}
	return len(*s.readers.probed.Load()) > 0, nil
}

func (s *suite) runReaderProbe(ctx context.Context, lane *rig.Lane) error {
	p := deliveryLimitScene().Plan
	x := s.newExecution(p, mode{lane: lane, firstOffset: s.takeOffsets(p), probesReaders: true})
	if s.watchesTotal() {
		if err := x.seedBatch(ctx, 1); err != nil {
			return err
		}
	}
	return x.run(ctx, append(x.openingPhases(), x.followCopies)...)
}

// followCopies is the last phase of the probe. It lets the message fail until its readers have shown what they do, and
// stores the result in the suite.
func (x *execution) followCopies(ctx context.Context) error {
	s := x.suite
	m := x.messages[0]
	// A reader may sleep before its attempt. Later plans have to wait for that, too, so the sleep has a limit.
	maxSleep := max(s.recoveryTime()/2, longBackOff)
	x.keepFailing(ctx, 2*maxSleep, "the reader of a failed message tries its effect", func(w *timeout.Stopwatch) bool {
		return x.isReaderProbeOver(m, w, maxSleep)
	})

	x.Mu.Lock()
	defer x.Mu.Unlock()
	attempted := x.attemptsByReader(m)
	for _, record := range x.elsewhere {
		r := readerOf(record)
		hasAttempted, isReader := attempted[r]
		if isReader && !hasAttempted && !s.readers.ofCleanWork[r] {
			s.Observe(fmt.Sprintf("a message in %s counts as put aside, because its reader was not seen to try the effect", record.Topic))
		}
	}
	s.readers.probed.Store(&attempted)
	return nil
}

// isReaderProbeOver reports whether a longer wait would show nothing new about the readers. The caller holds x.Mu.
func (x *execution) isReaderProbeOver(m *message, w *timeout.Stopwatch, maxSleep time.Duration) bool {
	attempted := x.attemptsByReader(m)
	mayStillAttempt := func(record adapters.Elsewhere) bool {
		r := readerOf(record)
		hasAttempted, isReader := attempted[r]
		if !isReader || hasAttempted {
			return false
		}
		// A reader of failed messages may ack its copy first, and make the attempt afterwards.
		return m.waitsIn(record) || !x.suite.readers.ofCleanWork[r]
	}
	if slices.ContainsFunc(x.elsewhere, mayStillAttempt) {
		return w.Quiet > maxSleep
	}

	anyHasAttempted := slices.Contains(slices.Collect(maps.Values(attempted)), true)
	hasSeenEnough := m.attempts.failures > maxCountedRepeats || w.Quiet > longBackOff
	if anyHasAttempted && hasSeenEnough {
		return true
	}
	if x.waits(m) {
		return w.Total > maxSleep
	}
	return w.Quiet > x.suite.refusalTimeout()
}

// attemptsByReader says of each reader that has a copy of the message whether it has attempted the effect.
//
// A loop may report each failure to a topic and retry by itself, which looks like an attempt of that topic's reader. So
// an attempt counts only if it follows the reader's last copy, or the commit. The caller holds x.Mu.
func (x *execution) attemptsByReader(m *message) map[reader]bool {
	attempted := map[reader]bool{}
	triedAfterCommit := !m.attempts.passedAt.IsZero() && m.attempts.last.After(m.attempts.passedAt)
	for _, record := range x.elsewhere {
		if record.Reader == "" || !m.isNamedIn(record) {
			continue
		}
		r := readerOf(record)
		triedThisCopy := m.wasTriedAfter(record) && m.isPassedIn(x.reported)
		triedEarlierCopy := attempted[r] && triedAfterCommit
		attempted[r] = triedThisCopy || triedEarlierCopy
	}
	return attempted
}
