package checker

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
)

// delivery is one delivery of a message, as its log tells it.
type delivery struct {
	number       int // among all deliveries of the log, from 1
	worker       int
	begun        time.Duration
	delay        time.Duration // see ExcusedByDelay
	returned     time.Duration // when it was acknowledged or failed; never: it crashed or did not return
	acknowledged bool
	isJob        bool // see [model.JobBegins]
	afterAck     bool // it began after the message was acknowledged
	broken       []loggedFault
	cutOff       time.Duration // when it lost its server, and so maybe its claim; never if it did not
	events       []model.DeliveryEvent

	shared               *workerFaults
	sharedFrom, sharedTo int // the part of shared.broken during which it was open
}

// last returns the delivery's last event of one of these kinds.
func (d *delivery) last(steps ...model.DeliveryStep) (model.DeliveryEvent, bool) {
	for _, e := range slices.Backward(d.events) {
		if slices.Contains(steps, e.What) {
			return e, true
		}
	}
	return model.DeliveryEvent{}, false
}

func (d *delivery) has(steps ...model.DeliveryStep) bool {
	_, found := d.last(steps...)
	return found
}

// overlaps reports whether both deliveries were at work at some time.
func (d *delivery) overlaps(other *delivery) bool {
	return d != other && d.begun < other.stopped() && other.begun < d.stopped()
}

// stopped returns when the delivery crashed or returned.
func (d *delivery) stopped() time.Duration {
	if crash, found := d.last(model.WorkerCrashed); found {
		return crash.At
	}
	return d.returned
}

// effect is one effect that really happened.
type effect struct {
	name        string // empty if the message has one effect
	at          time.Duration
	line        int // of the log, because two effects can happen in the same microsecond
	of          int // the delivery
	transaction bool
	keyed       bool // it had an idempotency key
	lacksKey    bool // its provider would have honoured one
}

const never = time.Duration(1<<63 - 1)

// message is everything that happened to one message.
type message struct {
	number     int
	deliveries map[int]*delivery
	effects    []effect
	expected   []string             // the names of its effects
	result     *model.DeliveryEvent // the first wrong result of the team's queries, or else a right one; nil: there are no queries
	forgotten  time.Duration        // the end of the dedup window; never: it did not end
	renews     bool                 // see [model.RenewsClaims]
	kind       string               // see [model.OfKind]
	overdue    string               // see [model.JobOverdue]
	inLoop     bool                 // see [model.InLoop]
	half       bool                 // see [model.ResultHalf]
	aside      bool                 // the handler has moved it to a dead-letter table or topic
	disturbed  bool                 // the kit broke something, or two deliveries overlapped
	lastError  string
	givenUp    bool
	hangs      bool
	ofLoop     []model.DeliveryEvent // all events of the message, if a consume loop has read it
	hasJob     bool
	facts      *logFacts

	mayRepeatLate, mayBeLost bool // an accepted risk has excused its repeat, or its loss

	// While the log is read:
	latest      *delivery // the latest delivery that is not a job
	uncommitted []*delivery
	acks        int // acknowledged deliveries
	isCommitted bool
}

// inOrder lists the deliveries in the order in which they began.
func (m *message) inOrder() []*delivery {
	return slices.SortedFunc(maps.Values(m.deliveries), func(a, b *delivery) int { return cmp.Compare(a.number, b.number) })
}

// hadEffect reports whether the kit has counted or observed an effect.
func (m *message) hadEffect() bool {
	return len(m.effects) > 0 || (m.result != nil && m.result.What != model.ResultShort)
}

// isOfHandler reports whether the kit has called a handler with the message, as opposed to a consume loop reading it.
func (m *message) isOfHandler() bool { return m.ofLoop == nil && !m.inLoop }

// messagesOf groups the events of a log by message.
func messagesOf(l *model.DeliveryLog) []*message {
	facts := factsOf(l)
	r := logReader{
		facts:        facts,
		isLoop:       l.OfLoop(),
		renews:       l.Has(model.RenewsClaims),
		shared:       sharedFaults{workers: map[int]*workerFaults{}, activeJobs: map[*delivery]bool{}},
		window:       afterWindow{isShared: facts.has(model.ResultsShared)},
		written:      map[effectID]effect{},
		lacksKey:     map[effectID]bool{},
		disconnected: map[int]bool{},
	}
	for line, e := range l.Events {
		r.read(&e, line)
	}
	if r.isLoop {
		endAtLastWork(r.messages)
	}
	return r.messages
}

// logReader is the state of [messagesOf].
type logReader struct {
	facts          *logFacts
	isLoop, renews bool

	messages   []*message
	deliveries int // how many have begun
	shared     sharedFaults
	window     afterWindow
	written    map[effectID]effect // in a transaction that may not commit
	lacksKey   map[effectID]bool
	// disconnected has the workers whose network broke. That ends their connections, which only a later delivery may notice.
	disconnected map[int]bool
}

// effectID is a named effect of one delivery.
type effectID struct {
	message, delivery int
	name              string
}

// read applies one event. The event's message may keep the pointer.
func (r *logReader) read(e *model.DeliveryEvent, line int) {
	switch e.What {
	case model.CallRefused:
		return // nothing was done
	case model.ServerCrashed:
		r.shared.serverCrashed(r.messages, e.At)
	case model.TimePasses:
		r.shared.timePassed(e.At)
	}
	if r.isLoop {
		r.shared.of(e.Worker).noteInLoop(e, line)
		if e.What.OfWorker() || e.Message == 0 {
			return // the event belongs to no single message
		}
	}

	m := r.message(e.Message)
	if r.window.excuses(m, e) {
		return
	}
	if r.isLoop {
		m.ofLoop = append(m.ofLoop, *e)
	}
	switch e.What {
	case model.Delivered, model.JobBegins:
		r.deliveries++
		d := m.begin(e, r.deliveries)
		r.shared.begin(d, m.number)
		if !r.isLoop && r.disconnected[e.Worker] {
			m.disturbed = true
		}
	case model.NetworkBroken:
		r.disconnected[e.Worker] = true
	case model.WorkerCrashed:
		r.disconnected[e.Worker] = false
	}
	m.note(e)
	if d := m.deliveries[e.Delivery]; d != nil {
		r.noteInDelivery(m, d, e, line)
	}
}

// message returns the message with this number. It creates that one and all before it if they are new.
func (r *logReader) message(number int) *message {
	for len(r.messages) < number {
		m := &message{number: len(r.messages) + 1, deliveries: map[int]*delivery{}, forgotten: never, renews: r.renews, facts: r.facts}
		r.messages = append(r.messages, m)
	}
	return r.messages[number-1]
}

func (r *logReader) noteInDelivery(m *message, d *delivery, e *model.DeliveryEvent, line int) {
	d.note(e, line)
	if d.isJob {
		r.shared.activeJobs[d] = true
	}
	id := effectID{e.Message, e.Delivery, e.Detail}
	switch e.What {
	case model.Acknowledged, model.HandlerError:
		m.finish(d, e.At, e.What == model.Acknowledged)
	case model.KeyMissing:
		r.lacksKey[id] = true
	case model.EffectApplied, model.KeyedEffect:
		m.effects = append(m.effects, effect{
			name: e.Detail, at: e.At, line: line, of: e.Delivery, keyed: e.What == model.KeyedEffect, lacksKey: r.lacksKey[id],
		})
	case model.EffectWritten:
		r.written[id] = effect{at: e.At, line: line}
	case model.CommittedEffect:
		w := r.written[id] // zero if the handler has executed the statement itself
		m.effects = append(m.effects, effect{name: e.Detail, at: w.at, line: w.line, of: e.Delivery, transaction: true})
	}
}

func (m *message) begin(e *model.DeliveryEvent, number int) *delivery {
	d := &delivery{number: number, worker: e.Worker, begun: e.At, returned: never, cutOff: never, sharedTo: math.MaxInt}
	d.isJob = e.What == model.JobBegins
	d.afterAck = m.isCommitted || (m.acks > 0 && !d.isJob)
	if d.isJob {
		m.hasJob = true
	} else {
		if m.latest != nil && m.latest.returned == never {
			m.disturbed = true // two deliveries overlap
		}
		m.latest = d
	}
	m.deliveries[e.Delivery] = d
	m.uncommitted = append(m.uncommitted, d)
	return d
}

// finish ends one of the message's deliveries.
func (m *message) finish(d *delivery, at time.Duration, acknowledged bool) {
	if d.acknowledged {
		m.acks--
	}
	if acknowledged {
		m.acks++
	}
	d.acknowledged = acknowledged
	d.finish(at)
}

func (m *message) note(e *model.DeliveryEvent) {
	if e.What.IsFault() {
		m.disturbed = true
	}
	switch e.What {
	case model.OffsetCommitted, model.UnseenCommit:
		m.committed(e)
	case model.HandlerError:
		m.lastError = e.Detail
	case model.EffectExpected:
		if !slices.Contains(m.expected, e.Detail) {
			m.expected = append(m.expected, e.Detail)
		}
	case model.ResultMatches, model.ResultShort, model.ResultBeyond:
		if m.result == nil || m.result.What == model.ResultMatches {
			m.result = e
		}
	case model.OfKind:
		m.kind = e.Detail
	case model.JobOverdue:
		m.overdue = e.Detail
	case model.InLoop:
		m.inLoop = true
	case model.ResultHalf:
		m.half = true
	case model.WindowOver:
		m.forgotten = min(m.forgotten, e.At)
	case model.MessageAside, model.EndsElsewhere:
		m.aside = true
	case model.DeliveryIsStuck:
		m.hangs = true
		m.lastError = ""
	case model.GivenUp:
		m.givenUp = true
	}
}

func (d *delivery) note(e *model.DeliveryEvent, line int) {
	switch e.What {
	case model.Retried:
		d.noteRetry(line)
	case model.WorkerCrashed, model.LostRequest, model.LostReply, model.ServerError:
		if e.Detail != model.ProviderUnavailable { // an unavailable provider does not keep a worker from recording its effect
			d.broken = append(d.broken, loggedFault{at: e.At, line: line})
		}
	case model.NetworkBroken:
		d.cutOff = min(d.cutOff, e.At)
	}
	d.events = append(d.events, *e)
}
