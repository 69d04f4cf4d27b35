package looptest

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/solo"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file finds out why a loop handles no message at all. That is a mistake in the test's set-up, and no violation.

const (
	// joinTimeout is how long a client may take to join the group.
	joinTimeout = 5 * time.Second
	// firstMessageTimeout is how long a loop in the group may take to handle its first message.
	firstMessageTimeout = 10 * time.Second
	// maxEarlyReturns is how often a loop may return before its first effect.
	maxEarlyReturns = 3
)

// startTimeout returns d, or the time of the option RecoversWithin if that is longer. A slow loop is slow to start, too.
func (x *execution) startTimeout(d time.Duration) time.Duration {
	return max(d, x.suite.Config.Loop.Recovery)
}

// setUp is what a plan records about the loop's requests and errors. The suite learns from that of the first plan.
type setUp struct {
	// The requests to the database for the first delivery of faultedMessage.
	requests     int                            // their count
	serverErrors map[int][]instance.ServerError // by request number, the errors that the server can answer with
	requestNames map[int]plan.RequestName       // by request number

	allNames       rig.RequestNames // counts the requests of all consumers
	unnamedRequest string           // a request to the provider that had no id of a message

	loopError   string // the first one that a loop returned
	effectError string // the first one of an effect
	// statementError is of the statement that failed most often, because a single failure may only be a cold cache.
	statementError string
	failures       map[string]int // by statement
	mostFailures   int
}

func (s *setUp) noteFailedStatement(statement, withReply string) {
	if s.failures == nil {
		s.failures = map[string]int{}
	}
	s.failures[statement]++
	if s.failures[statement] > s.mostFailures {
		s.statementError = withReply
		s.mostFailures = s.failures[statement]
	}
}

func (s *setUp) firstError() string { return cmp.Or(s.effectError, s.loopError, s.statementError) }

// isUntestable reports whether the loop cannot be tested. Only the first plan decides that. The caller holds x.Mu.
func (x *execution) isUntestable() bool { return x.Misuse != nil && !x.suite.isLearned }

// hasBegun reports whether the loop has done anything with a message. The caller holds x.Mu.
func (x *execution) hasBegun() bool {
	return slices.ContainsFunc(x.messages, func(m *message) bool { return len(m.workers) > 0 || m.hasEffect() })
}

// keepsReturning reports whether the loop returns again and again. The caller holds x.Mu.
func (x *execution) keepsReturning() bool {
	return x.eventCounts[eventKind{what: deliverylog.LoopReturned}] >= maxEarlyReturns
}

// alwaysFails returns an error if the loop has met one, and has made no effect. The caller holds x.Mu.
func (x *execution) alwaysFails() error {
	switch {
	case slices.ContainsFunc(x.messages, (*message).hasEffect):
		return nil
	case x.firstError() == "" && x.unnamedRequest == "":
		return nil
	case x.firstError() == "":
		return fmt.Errorf("the request %s to the provider names no message, so the kit cannot count it; "+
			"with the option Body, put the id into a field that your loop passes on, such as the address", x.unnamedRequest)
	}
	return fmt.Errorf("your loop fails at every message although nothing is broken, so check the set-up of the test; the first error:\n%s", observe.Quote(x.firstError()))
}

// waitForDeclaration waits until a consumer has joined the group. A loop may declare its queue first, and a message
// that is published before that would be dropped.
func (x *execution) waitForDeclaration(ctx context.Context) error {
	problem := ""
	x.Poll(ctx, func(w *timeout.Stopwatch) bool {
		problem = x.joinProblem()
		if problem == "" {
			return true
		}
		if x.suite.isLearned {
			return w.Total > max(x.recoveryTimeout(), timeout.OfCall) // a busy server is no mistake of the loop
		}
		return w.Total > x.startTimeout(joinTimeout) || rig.Locked(&x.Mu, x.keepsReturning)
	})
	if problem != "" {
		return x.suite.Errorf("your loop is not ready for messages: %s%s", problem, x.errorSuffix())
	}
	return nil
}

// waitForFirstMessage waits until the loop has received a message. In the first plan it waits for an effect, and says why there is none.
func (x *execution) waitForFirstMessage(ctx context.Context) error {
	s := x.suite
	if s.isLearned {
		x.wait(ctx, receiveTimeout, func() bool { return x.hasBegun() || x.isDone() })
		return nil
	}
	waited, err := x.waitForFirstEffect(ctx)
	if err != nil {
		return err
	}
	s.firstMessageLatency = x.Now()
	usesDatabase := s.Upstream != ""
	s.isSerial = usesDatabase && (s.hasOneKey || x.hasSerialConsumer())

	problem := x.joinProblem()
	failure := rig.Locked(&x.Mu, x.alwaysFails)
	switch {
	case !rig.Locked(&x.Mu, x.showsActivity):
		x.explainSilence(problem, rig.Locked(&x.Mu, x.keepsReturning), waited)
	case problem != "":
		x.Misused("your loop handles messages, but %s", problem)
	case failure != nil && !rig.Locked(&x.Mu, x.hasFirstResult):
		x.Misused("%w", failure)
	}
	return nil
}

// waitForFirstEffect waits until the loop has finished a message, or is unlikely to finish one.
func (x *execution) waitForFirstEffect(ctx context.Context) (waited time.Duration, err error) {
	for ; waited < x.startTimeout(firstMessageTimeout) && ctx.Err() == nil; waited += quietPeriod {
		if waited >= x.startTimeout(joinTimeout) && x.joinProblem() != "" {
			break // no consumer has joined the group
		}
		x.wait(ctx, quietPeriod, func() bool { return x.hasFirstResult() || x.keepsReturning() })
		if err := x.readEffects(ctx); err != nil {
			return waited, err
		}
		if rig.Locked(&x.Mu, x.hasFirstResult) || rig.Locked(&x.Mu, x.keepsReturning) {
			break
		}
	}
	return waited, nil
}

// showsActivity reports whether the loop has begun a message or called the provider. The caller holds x.Mu.
func (x *execution) showsActivity() bool { return x.hasBegun() || x.unnamedRequest != "" }

// hasFirstResult reports whether the loop has finished a message, or has misused the kit. The caller holds x.Mu.
func (x *execution) hasFirstResult() bool {
	if x.isUntestable() {
		return true
	}
	return x.showsActivity() && slices.ContainsFunc(x.messages, func(m *message) bool { return !x.waits(m) })
}

// hasSerialConsumer reports whether a consumer's settings make the broker hand out one message at a time.
func (x *execution) hasSerialConsumer() bool {
	return slices.ContainsFunc(rig.Locked(&x.Mu, x.Running), func(c *consumer) bool {
		client, is := c.Client.(solo.Sharer)
		return is && c.Client.Trouble() == "" && !client.SharesPartition()
	})
}

// explainSilence reports the likeliest reason why the loop has begun no message.
func (x *execution) explainSilence(joinProblem string, gaveUp bool, waited time.Duration) {
	received := ""
	for _, c := range rig.Locked(&x.Mu, func() []*consumer { return x.All }) {
		received = cmp.Or(received, c.Client.Received())
	}
	gotMessage := received != "" && joinProblem == ""
	switch {
	case gotMessage && x.Group.IgnoresServers():
		x.Misused("%w", rig.ErrIgnoresServers)
	case gotMessage:
		x.Misused("your loop has received %s, but never called env.Message or env.Apply%s", received, x.errorSuffix())
	case gaveUp:
		x.Misused("your loop returned %d times before it had received a message: %s%s",
			maxEarlyReturns, cmp.Or(joinProblem, "it has to run until its context ends"), x.errorSuffix())
	default:
		x.Misused("your loop has handled no message within %v: %s%s",
			waited.Round(time.Second), cmp.Or(joinProblem, "it has subscribed, but received no message"), x.errorSuffix())
	}
}

// errorSuffix returns the loop's error as the end of a sentence; empty: it had none.
func (x *execution) errorSuffix() string {
	x.Mu.Lock()
	defer x.Mu.Unlock()
	switch {
	case x.loopError != "":
		return "; it returned: " + x.loopError
	case x.statementError != "":
		return "; a statement failed: " + x.statementError
	}
	return ""
}

// joinProblem says why no consumer has joined the group of the test. It is empty if one has joined.
func (x *execution) joinProblem() (first string) {
	for _, c := range rig.Locked(&x.Mu, func() []*consumer { return x.All }) {
		problem := c.Client.Trouble()
		if problem == "" {
			return ""
		}
		first = cmp.Or(first, problem)
	}
	return first
}

// learnBroker records the traits of the broker. It asks in the first plan, while the loop still runs.
func (x *execution) learnBroker(ctx context.Context) error {
	s := x.suite
	if s.isLearned {
		return nil
	}
	if b, is := x.Broker.(deliveryLimiter); is {
		s.deliveryLimit = b.DeliveryLimit(ctx)
	}
	s.brokerLease = x.Broker.Lease(ctx)
	if b, is := x.Broker.(simplifiedBroker); is {
		s.brokerNeverDoes = b.NeverDoes()
	}
	s.choosesStartOffset = len(rig.Locked(&x.Mu, x.offsetChoosers)) > 0
	return nil
}
