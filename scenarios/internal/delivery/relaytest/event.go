package relaytest

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/envelope"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
)

// event is one event of a plan.
type event struct {
	adapters.Event
	number int
	key    string // as the plan names it
	names  envelope.Forms
	call   *instance.Call // that writes it; nil: the write has not begun
	// followsLongFault says that its write began after a clock step.
	followsLongFault  bool
	faultsBeforeWrite int // how many had fired when its write began

	// The mutex of the execution guards the rest.
	faults                    []*fault
	blocked                   bool // its writer has waited for a stalled one
	committedAt, sentAt       time.Time
	sends                     int
	sinceFault                sendings
	isAckLost                 bool // the ack of its last publish was lost
	isPublished, isDeadLetter bool // as of the last look
	waitsOnPurpose            bool // see [execution.excuseEventsBehindDeadLetters]
}

func (x *execution) newEvent(key string) *event {
	id := x.Sender.New(1).All[0].ID
	e := &event{key: key, names: append(envelope.Of([]byte(id)), envelope.OnWire(id)...)}
	e.ID, e.Body = id, x.Loop.BodyOf(id)
	e.Key = uuidOf(key)
	x.Mu.Lock()
	defer x.Mu.Unlock()
	x.events = append(x.events, e)
	e.number = len(x.events)
	return e
}

// uuidOf derives a UUID from a plan's key, so that an event goes to the same partition in each run.
func uuidOf(key string) string {
	sum := fmt.Sprintf("%x", sha256.Sum256([]byte(key)))
	return fmt.Sprintf("%s-%s-4%s-8%s-%s", sum[:8], sum[8:12], sum[13:16], sum[17:20], sum[20:32])
}

// waits reports whether the event is committed and due, and neither published nor a dead letter. The caller holds x.Mu.
func (e *event) waits() bool {
	return !e.committedAt.IsZero() && !e.isPublished && !e.isDeadLetter && !e.waitsOnPurpose
}

// eventsIn returns the events that a message names. The caller holds x.Mu.
func (x *execution) eventsIn(content []byte) []*event {
	return slices.DeleteFunc(slices.Clone(x.events), func(e *event) bool { return !e.names.IsIn(content) })
}

func contentOf(p adapters.Publication) []byte {
	return fmt.Appendf(nil, "%s\n%s\n%s", p.Key, p.Body, p.Headers)
}

// look asks the broker what it holds.
func (x *execution) look(ctx context.Context) {
	var err error
	x.published, err = x.Broker.Published(ctx)
	x.Check("ask the broker what it holds", err)
	x.findDeadLetters(ctx)
	x.Mu.Lock()
	defer x.Mu.Unlock()
	for _, p := range x.published {
		for _, e := range x.eventsIn(contentOf(p)) {
			e.isPublished = true
		}
	}
}

// findDeadLetters marks the events that the relay has given up. A dead letter counts only after a fault, or in a plan with
// a clock step. Otherwise a relay that gives up on every event would pass.
func (x *execution) findDeadLetters(ctx context.Context) {
	for _, e := range rig.Locked(&x.Mu, func() []*event { return x.events }) {
		if !rig.Locked(&x.Mu, func() bool { return e.waits() && x.mayBeDeadLetter(e) }) {
			continue
		}
		dead, err := x.Lane.Data.DeadLetters(ctx, &observe.Messages{All: []adapters.Message{{ID: e.ID, Event: e.ID}}})
		x.Check("look for dead letters", err)
		if len(dead) > 0 {
			x.Mu.Lock()
			e.isDeadLetter = true
			x.Add(deliverylog.Event{Message: e.number, What: deliverylog.MessageAside})
			x.Mu.Unlock()
		}
	}
}

// notePublished logs each copy of an event. The caller holds x.Mu.
func (x *execution) notePublished() {
	type partition struct {
		topic  string
		number int
	}
	next := map[partition]int64{}
	for _, p := range x.published {
		in := partition{p.Topic, p.Partition}
		events := x.eventsIn(contentOf(p))
		for _, e := range events {
			x.Add(deliverylog.Event{Message: e.number, What: deliverylog.EndsPublished, Partition: p.Partition, Offset: next[in], Detail: p.Topic})
		}
		next[in]++
		if len(events) != 1 {
			continue // the id of a batch belongs to no event
		}
		for _, id := range idsOf(p) {
			x.Add(deliverylog.Event{Message: events[0].number, What: deliverylog.PublishedAs, Detail: id})
		}
	}
}

// idsOf returns the headers and the outer JSON fields whose names say that they identify the message, as name=value. Everything
// else may change between two publishes, as a trace id or a timestamp does.
func idsOf(p adapters.Publication) (ids []string) {
	for name, value := range p.Headers {
		if isID(name) && value != "" {
			ids = append(ids, name+"="+value)
		}
	}
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(p.Body, &fields) // another format has no fields that the kit can read
	for name, value := range fields {
		if isID(name) {
			ids = append(ids, "field "+name+"="+strings.Trim(string(value), `"`))
		}
	}
	slices.Sort(ids)
	return ids
}

func isID(name string) bool {
	name = strings.NewReplacer("-", "", "_", "", ".", "", ":", "", "uuid", "id").Replace(strings.ToLower(name))
	if name == "id" || name == "ceid" {
		return true
	}
	suffixes := []string{"messageid", "msgid", "eventid", "cloudeventsid", "idempotencykey", "deduplicationid"}
	return slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
}
