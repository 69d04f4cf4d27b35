package looptest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file breaks the requests that a loop sends to its broker while it handles a message, such as a publish to a dead
// letter topic. A loop sends most of them only after a failure. So the scenes with failures record the requests, and
// [suite.LateScenes] then breaks each of them.

// brokerRequest is one request of a loop to its broker.
type brokerRequest struct {
	name           string
	sent           plan.RequestName // counted from the last failure
	hasReply       bool
	failures       int  // before it
	followsFailure bool // no delivery has begun since the last of them
}

// brokerRequests records the requests of one plan. The mutex of the execution guards it.
type brokerRequests struct {
	requests       []brokerRequest
	counts         map[string]int // by kind, since the last failure
	failures       int
	followsFailure bool
}

func (b *brokerRequests) noteFailure() {
	b.failures++
	b.followsFailure = true
	clear(b.counts)
}

func (b *brokerRequests) add(name string, hasReply bool) brokerRequest {
	kind := plan.KindOf(statement.Verb(name), name)
	b.counts[kind]++
	r := brokerRequest{name, plan.RequestName{Kind: kind, Nth: b.counts[kind]}, hasReply, b.failures, b.followsFailure}
	b.requests = append(b.requests, r)
	return r
}

func breaksBrokerRequest(s plan.Step) bool {
	return s.Fault == plan.BrokerRefuses || s.Fault == plan.BrokerReplyLost
}

// atBrokerRequest records a request, and decides whether it fails.
func (x *execution) atBrokerRequest(c *consumer, name string, hasReply bool) (refuse, loseReply bool) {
	if c.Client.Received() == "" || c.IsDead() { // it still starts
		return false, false
	}
	x.lockPublished()
	defer x.Mu.Unlock()
	if c.Asked {
		return false, false
	}
	r := x.toBroker.add(name, hasReply)
	for _, m := range x.published() {
		for _, f := range m.faults {
			isAimedHere := f.Sent == r.sent && r.failures >= f.Round
			if breaksBrokerRequest(f.Step) && x.isArmed(f) && isAimedHere {
				x.fire(f)
				x.logBrokenRequest(c, m, f.Fault, name)
				return f.Fault == plan.BrokerRefuses, f.Fault == plan.BrokerReplyLost
			}
		}
	}
	return false, false
}

// logBrokenRequest logs the fault. The caller holds x.Mu.
//
// A request after the effect may be the mark that the message is done, as in a key-value bucket. So its failure excuses a
// duplicate, as a failure of the database does. A failed ack excuses nothing.
func (x *execution) logBrokenRequest(c *consumer, m *message, f plan.Fault, name string) {
	did, ofServer := "refuses the ", deliverylog.ServerError
	if f == plan.BrokerReplyLost {
		did, ofServer = "loses its reply to the ", deliverylog.LostReply
	}
	x.Add(deliverylog.Event{Message: m.number, Worker: c.Env.Worker, What: deliverylog.BrokerDisturbed, Detail: did + name})
	isAck := slices.Contains([]string{"ACK", "COMMIT"}, statement.Verb(name))
	hasApplied := slices.ContainsFunc(x.messages, func(m *message) bool {
		d := c.latest[m]
		return len(m.applied) > 0 && d != nil && !d.ended
	})
	if hasApplied && !isAck {
		x.Add(c.newest.event(ofServer, name))
	}
	if f == plan.BrokerReplyLost {
		x.noteCutBucket(c, m)
	}
}

// brokerStop is a request, with the steps that lead to it.
type brokerStop struct {
	brokerRequest
	steps string
}

func (b brokerStop) title() string {
	title := "the " + b.name
	if b.sent.Nth > 1 {
		title += fmt.Sprintf(" (number %d)", b.sent.Nth)
	}
	if b.failures > 0 {
		title += " after a failure"
	}
	return title
}

// brokerStops is what the scenes so far have found.
type brokerStops struct {
	ofCleanWork map[string]int // how often the first plan had each kind

	mu      sync.Mutex
	byTitle map[string]brokerStop
}

// add keeps the simplest way to each request: the one with the fewest failures, and then the one with the shortest steps.
func (b *brokerStops) add(stop brokerStop) {
	b.mu.Lock()
	defer b.mu.Unlock()
	known, isKnown := b.byTitle[stop.title()]
	if !isKnown || cmp.Or(stop.failures-known.failures, len(stop.steps)-len(known.steps)) < 0 {
		b.byTitle[stop.title()] = stop
	}
}

// learnBrokerStops picks the requests of a finished plan that get scenes of their own. The caller holds x.Mu.
func (x *execution) learnBrokerStops() {
	s := x.suite
	if !s.isLearned {
		s.brokerStops.ofCleanWork = maps.Clone(x.toBroker.counts)
	}
	for _, r := range x.toBroker.requests {
		inFirstPlan := s.brokerStops.ofCleanWork[r.sent.Kind]
		isOfFirstMessage := !s.isLearned && (r.sent.Nth-1)*len(x.messages) < inFirstPlan
		isOfFailure := r.followsFailure && r.sent.Nth <= maxCountedRepeats // more come from a timer
		isFirstOfNewKind := inFirstPlan == 0 && r.sent.Nth <= 1
		if !isOfFirstMessage && !isOfFailure && !isFirstOfNewKind {
			continue
		}
		if steps := x.stepsTo(r); steps != "" {
			s.brokerStops.add(brokerStop{r, steps})
		}
	}
}

// stepsTo returns the steps that lead to a request, without the words of its fault. They are empty unless the plan is a plain scene
// with one consumer, whose only faults are failures of the handler.
func (x *execution) stepsTo(r brokerRequest) string {
	var lines []string
	key := 1
	for _, step := range x.Plan.Steps {
		switch {
		case x.scene.Random || x.scene.NeedsOneFault || len(x.Plan.Zones) > 1:
			return ""
		case step.Verb == plan.PublishStep, step.Fault == plan.FailsUntilLimit:
			// The step stays as it is.
		case !step.Fault.OfHandler():
			return ""
		case r.failures == 0:
			continue // the request needs no failure
		default:
			key = step.Key
			step.Fault = plan.HandlerFailed
			step.Rounds = r.failures
		}
		lines = append(lines, step.Line())
	}
	return fmt.Sprintf("%s; delivery-fault k%d", strings.Join(lines, "; "), key)
}

// LateScenes implements [playscenes.Extender].
func (s *suite) LateScenes() (scenes []playscenes.Scene) {
	s.brokerStops.mu.Lock()
	defer s.brokerStops.mu.Unlock()
	for _, title := range slices.Sorted(maps.Keys(s.brokerStops.byTitle)) {
		b := s.brokerStops.byTitle[title]
		scenes = append(scenes, b.scene(plan.BrokerRefuses, "the broker failed "+title).Tagged(rows.BrokerFaults))
		if b.hasReply {
			scenes = append(scenes, b.scene(plan.BrokerReplyLost, "the broker lost its reply to "+title))
		}
	}
	return scenes
}

func (b brokerStop) scene(f plan.Fault, title string) playscenes.Scene {
	steps := fmt.Sprintf("%s fault=%s sent=%s round=%d", b.steps, f, b.sent, b.failures)
	return sceneOf(title, 1, steps).Showing(playscenes.Any(deliverylog.BrokerDisturbed)).Needing(playscenes.Wanted)
}
