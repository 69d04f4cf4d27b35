package looptest

import (
	"maps"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A delivery usually begins when the loop names its message. So the delivery of faultedMessage lacks some requests without an id:
// those for a whole batch, those that fill a cache, and those that all messages of a batch send at once. The first message of a new
// consumer has them, if its delivery begins as soon as the broker has sent it. A fault with the point before-begin asks for that.

func pathsOfFirstMessage() []path {
	return []path{
		{name: " for a message that came alone", steps: "publish k1", message: 1, delivery: 1},
		{name: " for a first batch", steps: threeMessages, message: 1, delivery: 1},
	}
}

func (p path) isOfFirstMessage() bool { return p.message == 1 }

// beginFirstDelivery is called at each request. The caller holds x.Mu.
func (x *execution) beginFirstDelivery(c *consumer) {
	if len(x.messages) == 0 || x.hasBegun() {
		return
	}
	m := x.messages[0]
	learnsPath := x.learns != nil && x.learns.isOfFirstMessage()
	hasFaultOnPath := slices.ContainsFunc(m.faults, func(f *fault) bool { return f.Point == plan.BeforeBegin })
	if (learnsPath || hasFaultOnPath) && c.Client.Received() != "" {
		x.deliver(c, m)
	}
}

// isUnnamed reports whether a first delivery has begun, and the loop has yet to name its message. The caller holds x.Mu.
func (d *delivery) isUnnamed() bool { return d.firstRequest == "" && !d.isReceived }

// isPlaceOfFirstMessage takes a request without an id. It reports whether the clean path lacks that request, or has it under another
// message. The caller holds x.Mu.
func (d *delivery) isPlaceOfFirstMessage(r request, at *instance.Stop) bool {
	x := d.execution
	known := slices.Concat(x.suite.requestsOfFirstMessage(), x.learns.requests)
	clean := x.suite.cleanPath().requests
	mayBeOfOtherMessage := len(x.messages) > 1
	switch {
	case at.IsIncidental, slices.ContainsFunc(known, r.hasTextOf):
		return false
	case mayBeOfOtherMessage:
		return !slices.ContainsFunc(slices.Concat(known, clean), r.hasKindOf)
	case d.isUnnamed() && !at.IsPreamble(): // a BEGIN is the same for each message
		return true
	}
	return !slices.ContainsFunc(clean, func(other request) bool { return other.name == r.name })
}

func (s *suite) requestsOfFirstMessage() (requests []request) {
	for _, p := range s.branches {
		if p.isOfFirstMessage() {
			requests = append(requests, p.requests...)
		}
	}
	return requests
}

// earlyRequest is a request without an id, from the runs in which the kit gets to know the loop. It may never come again, because
// it has filled a cache on the server.
type earlyRequest struct {
	kind      string
	title     string
	isAtStart bool // before the consumer's first message
}

// noteEarlyRequest needs no lock of the suite, because those runs come one after the other. The caller holds x.Mu.
func (s *suite) noteEarlyRequest(c *consumer, at *instance.Stop) {
	if s.isLearned || at.IsIncidental || at.IsPreamble() {
		return
	}
	r := earlyRequest{kind: c.latestName.Kind, title: statement.Name(at.Request), isAtStart: c.Client.Received() == ""}
	s.earlyRequests[r] = true
}

// unreachedRequests returns the titles of the early requests that are on no path. No scene breaks the start of a consumer, because
// a right test may fail on an error in its own set-up.
func (s *suite) unreachedRequests() []string {
	places := slices.Concat(s.cleanPath().requests, s.requestsOfFirstMessage())
	titles := map[string]bool{}
	for early := range s.earlyRequests {
		isPlace := slices.ContainsFunc(places, func(r request) bool { return r.name.Kind == early.kind })
		if early.isAtStart || !isPlace {
			titles[early.title] = true
		}
	}
	return slices.Sorted(maps.Keys(titles))
}

// qualifyRequestsWithoutID tells the rows which of these requests their faults have left out.
func (s *suite) qualifyRequestsWithoutID() {
	unreached := strings.Join(s.unreachedRequests(), ", ")
	for _, cause := range []model.Cause{model.Shutdown, model.CrashedWorker, model.StoreError} {
		s.QualifyIf(len(s.requestsOfFirstMessage()) > 0, cause, "some requests have no id, and are not tried for a duplicate")
		s.QualifyIf(unreached != "", cause, "not tried at requests that come only at the start or now and then: "+unreached)
	}
}
