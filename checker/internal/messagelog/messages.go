package messagelog

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Delivery is one delivery of a message, as its log tells it.
type Delivery struct {
	Number       int // among all deliveries of the log, from 1
	Worker       int
	Begun        time.Duration
	delay        time.Duration // see ExcusedByDelay
	Returned     time.Duration // when it was acknowledged or failed; never: it crashed or did not return
	Acknowledged bool
	IsJob        bool // see [model.JobBegins]
	afterAck     bool // it began after the message was acknowledged
	broken       []loggedFault
	CutOff       time.Duration // when it lost its server, and so maybe its claim; never if it did not
	Events       []model.DeliveryEvent

	mayHaveDeadConnection bool // see [deadConnections]
	// agedAfterEffect has the moments at which time passed while the last thing that a job had done was its effect.
	agedAfterEffect []time.Duration

	shared               *workerFaults
	sharedFrom, sharedTo int // the part of shared.broken during which it was open
}

// Last returns the delivery's last event of one of these kinds.
func (d *Delivery) Last(steps ...model.DeliveryStep) (model.DeliveryEvent, bool) {
	for _, e := range slices.Backward(d.Events) {
		if slices.Contains(steps, e.What) {
			return e, true
		}
	}
	return model.DeliveryEvent{}, false
}

// Has reports whether the delivery has an event of one of these kinds.
func (d *Delivery) Has(steps ...model.DeliveryStep) bool {
	_, found := d.Last(steps...)
	return found
}

// Overlaps reports whether both deliveries were at work at some time.
func (d *Delivery) Overlaps(other *Delivery) bool {
	return d != other && d.Begun < other.stopped() && other.Begun < d.stopped()
}

// stopped returns when the delivery crashed or returned. A job does not return, so after a shutdown its last event counts.
func (d *Delivery) stopped() time.Duration {
	if crash, found := d.Last(model.WorkerCrashed); found {
		return crash.At
	}
	if d.IsJob && d.Has(model.ContextEnded) {
		return d.Events[len(d.Events)-1].At
	}
	return d.Returned
}

// Effect is one effect that really happened.
type Effect struct {
	Name        string // empty if the message has one effect
	At          time.Duration
	Line        int // of the log, because two effects can happen in the same microsecond
	Of          int // the delivery
	Transaction bool
	Keyed       bool // it had an idempotency key
	LacksKey    bool // its provider would have honoured one
}

// Never is the time of something that did not happen. It is later than any other time.
const Never = time.Duration(1<<63 - 1)

// Message is everything that happened to one message.
type Message struct {
	Number     int
	Deliveries map[int]*Delivery
	Effects    []Effect
	Expected   []string             // the names of its effects
	Result     *model.DeliveryEvent // the first wrong result of the team's queries, or else a right one; nil: there are no queries
	Forgotten  time.Duration        // the end of the dedup window; never: it did not end
	Renews     bool                 // see [model.RenewsClaims]
	Kind       string               // see [model.OfKind]
	Overdue    string               // see [model.JobOverdue]
	InLoop     bool                 // see [model.InLoop]
	Half       bool                 // see [model.ResultHalf]
	Aside      bool                 // the handler has moved it to a dead-letter table or topic
	Disturbed  bool                 // the kit broke something, or two deliveries overlapped
	LastError  string
	GivenUp    bool
	Hangs      bool
	OfLoop     []model.DeliveryEvent // all events of the message, if a consume loop has read it
	HasJob     bool
	Facts      *Facts

	Unacknowledged string // see [model.Unacknowledged]
	HasUnusualKey  bool   // see [model.UnusualKey]
	HasPlainKey    bool   // see [model.PlainKey]
	ReusesKey      bool   // see [model.ReusedKey]

	RepeatIsExcused, MayBeLost bool     // an accepted risk has excused its repeat, or its loss
	MayBeStuck                 bool     // an accepted cell has excused that it never ends
	AcceptedPairs              []Repeat // of effects; an accepted cell has excused each

	// While the log is read:
	latest      *Delivery // the latest delivery that is not a job
	uncommitted []*Delivery
	acks        int // acknowledged deliveries
	isCommitted bool
}

// InOrder lists the deliveries in the order in which they began.
func (m *Message) InOrder() []*Delivery {
	return slices.SortedFunc(maps.Values(m.Deliveries), func(a, b *Delivery) int { return cmp.Compare(a.Number, b.Number) })
}

// HadEffect reports whether the kit has counted or observed an effect.
func (m *Message) HadEffect() bool {
	return len(m.Effects) > 0 || (m.Result != nil && m.Result.What != model.ResultShort)
}

// HasSurplus reports whether the watched data shows more than one effect.
func (m *Message) HasSurplus() bool { return m.Result != nil && m.Result.What == model.ResultBeyond }

// HasShortResult reports whether the watched data lacks an effect.
func (m *Message) HasShortResult() bool { return m.Result != nil && m.Result.What == model.ResultShort }

// HasHalfResult reports whether the watched data is as in the middle of a clean delivery.
func (m *Message) HasHalfResult() bool { return m.Result != nil && m.Half }

// IsOfHandler reports whether the kit has called a handler with the message, as opposed to a consume loop reading it.
func (m *Message) IsOfHandler() bool { return m.OfLoop == nil && !m.InLoop }

// Read groups the events of a log by message.
func Read(l *model.DeliveryLog) []*Message {
	facts := FactsOf(l)
	r := logReader{
		facts:        facts,
		isLoop:       l.OfLoop(),
		renews:       l.Has(model.RenewsClaims),
		shared:       sharedFaults{workers: map[int]*workerFaults{}, activeJobs: map[*Delivery]bool{}},
		window:       afterWindow{isShared: facts.Has(model.ResultsShared)},
		written:      map[effectID]Effect{},
		lacksKey:     map[effectID]bool{},
		disconnected: map[int]bool{},
		dead:         deadConnections{mayHave: map[int]bool{}},
	}
	for line, e := range l.Events {
		r.read(&e, line)
	}
	if r.isLoop {
		endAtLastWork(r.messages)
	}
	for _, m := range r.messages {
		m.Half = m.Half && m.Result != nil // a log of another program may lack the result that has to follow
	}
	return r.messages
}

// logReader is the state of [messagesOf].
type logReader struct {
	facts          *Facts
	isLoop, renews bool

	messages   []*Message
	deliveries int // how many have begun
	shared     sharedFaults
	window     afterWindow
	written    map[effectID]Effect // in a transaction that may not commit
	lacksKey   map[effectID]bool
	// disconnected has the workers whose network broke. That ends their connections, which only a later delivery may notice.
	disconnected map[int]bool
	dead         deadConnections
}

// effectID is a named effect of one delivery.
type effectID struct {
	message, delivery int
	name              string
}

// read applies one event. The event's message may keep the pointer.
func (r *logReader) read(e *model.DeliveryEvent, line int) {
	r.dead.note(e)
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
		m.OfLoop = append(m.OfLoop, *e)
	}
	switch e.What {
	case model.Delivered, model.JobBegins:
		r.deliveries++
		d := m.begin(e, r.deliveries)
		r.shared.begin(d, m.Number)
		d.mayHaveDeadConnection = r.dead.mayBeIn(e.Worker)
		if !r.isLoop && r.disconnected[e.Worker] {
			m.Disturbed = true
		}
	case model.NetworkBroken:
		r.disconnected[e.Worker] = true
	case model.WorkerCrashed:
		r.disconnected[e.Worker] = false
	}
	m.note(e)
	if d := m.Deliveries[e.Delivery]; d != nil {
		r.noteInDelivery(m, d, e, line)
	}
}

// message returns the message with this number. It creates that one and all before it if they are new.
func (r *logReader) message(number int) *Message {
	for len(r.messages) < number {
		m := &Message{Number: len(r.messages) + 1, Deliveries: map[int]*Delivery{}, Forgotten: Never, Renews: r.renews, Facts: r.facts}
		r.messages = append(r.messages, m)
	}
	return r.messages[number-1]
}

func (r *logReader) noteInDelivery(m *Message, d *Delivery, e *model.DeliveryEvent, line int) {
	d.note(e, line)
	if d.IsJob {
		r.shared.activeJobs[d] = true
	}
	id := effectID{e.Message, e.Delivery, e.Detail}
	switch e.What {
	case model.Acknowledged:
		m.finish(d, e.At, true)
		r.dead.noteAcknowledged(d)
	case model.HandlerError:
		m.finish(d, e.At, false)
	case model.KeyMissing:
		r.lacksKey[id] = true
	case model.EffectApplied, model.KeyedEffect:
		m.Effects = append(m.Effects, Effect{
			Name: e.Detail, At: e.At, Line: line, Of: e.Delivery, Keyed: e.What == model.KeyedEffect, LacksKey: r.lacksKey[id],
		})
	case model.EffectWritten:
		r.written[id] = Effect{At: e.At, Line: line}
	case model.CommittedEffect:
		w := r.written[id] // zero if the handler has executed the statement itself
		m.Effects = append(m.Effects, Effect{Name: e.Detail, At: w.At, Line: w.Line, Of: e.Delivery, Transaction: true})
	}
}

func (m *Message) begin(e *model.DeliveryEvent, number int) *Delivery {
	d := &Delivery{Number: number, Worker: e.Worker, Begun: e.At, Returned: Never, CutOff: Never, sharedTo: math.MaxInt}
	d.IsJob = e.What == model.JobBegins
	d.afterAck = m.isCommitted || (m.acks > 0 && !d.IsJob)
	if d.IsJob {
		m.HasJob = true
	} else {
		if m.latest != nil && m.latest.Returned == Never {
			m.Disturbed = true // two deliveries overlap
		}
		m.latest = d
	}
	m.Deliveries[e.Delivery] = d
	m.uncommitted = append(m.uncommitted, d)
	return d
}

// finish ends one of the message's deliveries.
func (m *Message) finish(d *Delivery, at time.Duration, acknowledged bool) {
	if d.Acknowledged {
		m.acks--
	}
	if acknowledged {
		m.acks++
	}
	d.Acknowledged = acknowledged
	d.finish(at)
}

func (m *Message) note(e *model.DeliveryEvent) {
	if e.What.IsFault() {
		m.Disturbed = true
	}
	switch e.What {
	case model.OffsetCommitted, model.UnseenCommit:
		m.committed(e)
	case model.HandlerError:
		m.LastError = e.Detail
	case model.EffectExpected:
		if !slices.Contains(m.Expected, e.Detail) {
			m.Expected = append(m.Expected, e.Detail)
		}
	case model.ResultMatches, model.ResultShort, model.ResultBeyond:
		if m.Result == nil || m.Result.What == model.ResultMatches {
			m.Result = e
		}
	case model.OfKind:
		m.Kind = e.Detail
	case model.JobOverdue:
		m.Overdue = e.Detail
	case model.Unacknowledged:
		m.Unacknowledged = e.Detail
	case model.InLoop:
		m.InLoop = true
	case model.UnusualKey:
		m.HasUnusualKey = true
		m.HasPlainKey = e.Detail == model.PlainKey
	case model.ReusedKey:
		m.ReusesKey = true
	case model.ResultHalf:
		m.Half = true
	case model.WindowOver:
		m.Forgotten = min(m.Forgotten, e.At)
	case model.MessageAside, model.EndsElsewhere:
		m.Aside = true
	case model.DeliveryIsStuck:
		m.Hangs = true
		m.LastError = ""
	case model.GivenUp:
		m.GivenUp = true
		// A real crash leaves no error that the code could save, so nobody knows what would have become of this message.
		m.MayBeStuck = m.MayBeStuck || strings.Contains(m.LastError, model.ErrorOfCrash)
	}
}

func (d *Delivery) note(e *model.DeliveryEvent, line int) {
	switch e.What {
	case model.Retried:
		d.noteRetry(line)
	case model.WorkerCrashed, model.LostRequest, model.LostReply, model.ServerError:
		if e.Detail != model.ProviderUnavailable { // an unavailable provider does not keep a worker from recording its effect
			d.broken = append(d.broken, loggedFault{at: e.At, line: line})
		}
	case model.NetworkBroken:
		d.CutOff = min(d.CutOff, e.At)
	}
	d.Events = append(d.Events, *e)
}

// Has reports whether a message of a loop or a relay has an event of one of these kinds.
func (m *Message) Has(steps ...model.DeliveryStep) bool { return m.Count(steps...) > 0 }

// Count counts those events.
func (m *Message) Count(steps ...model.DeliveryStep) (n int) {
	for _, e := range m.OfLoop {
		if slices.Contains(steps, e.What) {
			n++
		}
	}
	return n
}

// Last returns the last such event of the message.
func (m *Message) Last(what model.DeliveryStep) (model.DeliveryEvent, bool) {
	for _, e := range slices.Backward(m.OfLoop) {
		if e.What == what {
			return e, true
		}
	}
	return model.DeliveryEvent{}, false
}

// First returns the first such event of the message.
func (m *Message) First(what model.DeliveryStep) (model.DeliveryEvent, bool) {
	for _, e := range m.OfLoop {
		if e.What == what {
			return e, true
		}
	}
	return model.DeliveryEvent{}, false
}

// AcceptedIn lists the risks that a log accepts.
func AcceptedIn(l *model.DeliveryLog) (risks []model.Risk) {
	for _, e := range l.Events {
		if e.What == model.RiskAccepted {
			risks = append(risks, model.Risk(e.Detail))
		}
	}
	return risks
}
