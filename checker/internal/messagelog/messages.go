package messagelog

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// Delivery is one delivery of a message, as its log tells it.
type Delivery struct {
	Number       int // among all deliveries of the log, from 1
	Worker       int
	Begun        time.Duration
	delay        time.Duration // see ExcusedByDelay
	Returned     time.Duration // when it was acknowledged or failed; never: it crashed or did not return
	Acknowledged bool
	IsJob        bool // see [deliverylog.JobBegins]
	afterAck     bool // it began after the message was acknowledged
	broken       []loggedFault
	CutOff       time.Duration // when it lost its server, and so maybe its claim; never if it did not
	Events       []deliverylog.Event

	mayHaveDeadConnection bool // see [deadConnections]
	// agedAfterEffect has the moments at which time passed while the last thing that a job had done was its effect.
	agedAfterEffect []time.Duration

	shared               *workerFaults
	sharedFrom, sharedTo int // the part of shared.broken during which it was open
}

// Last returns the delivery's last event of one of these kinds.
func (d *Delivery) Last(steps ...deliverylog.Step) (deliverylog.Event, bool) {
	for _, e := range slices.Backward(d.Events) {
		if slices.Contains(steps, e.What) {
			return e, true
		}
	}
	return deliverylog.Event{}, false
}

// Has reports whether the delivery has an event of one of these kinds.
func (d *Delivery) Has(steps ...deliverylog.Step) bool {
	_, found := d.Last(steps...)
	return found
}

// Overlaps reports whether both deliveries were at work at some time.
func (d *Delivery) Overlaps(other *Delivery) bool {
	return d != other && d.Begun < other.stopped() && other.Begun < d.stopped()
}

// stopped returns when the delivery crashed or returned. A job does not return, so after a shutdown its last event counts.
func (d *Delivery) stopped() time.Duration {
	if crash, found := d.Last(deliverylog.WorkerCrashed); found {
		return crash.At
	}
	if d.IsJob && d.Has(deliverylog.ContextEnded) {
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
	Expected   []string           // the names of its effects
	Result     *deliverylog.Event // the first wrong result of the team's queries, or else a right one; nil: there are no queries
	Forgotten  time.Duration      // the end of the dedup window; never: it did not end
	Renews     bool               // see [deliverylog.RenewsClaims]
	Kind       string             // see [deliverylog.OfKind]
	Overdue    string             // see [deliverylog.JobOverdue]
	InLoop     bool               // see [deliverylog.InLoop]
	Half       bool               // see [deliverylog.ResultHalf]
	Aside      bool               // the handler has moved it to a dead-letter table or topic
	Disturbed  bool               // the kit broke something, or two deliveries overlapped
	LastError  string
	GivenUp    bool
	Hangs      bool
	OfLoop     []deliverylog.Event // all events of the message, if a consume loop has read it
	HasJob     bool
	Facts      *Facts

	Unacknowledged string // see [deliverylog.Unacknowledged]
	HasUnusualKey  bool   // see [deliverylog.UnusualKey]
	HasPlainKey    bool   // see [deliverylog.PlainKey]
	ReusesKey      bool   // see [deliverylog.ReusedKey]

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
	return len(m.Effects) > 0 || (m.Result != nil && m.Result.What != deliverylog.ResultShort)
}

// HasSurplus reports whether the watched data shows more than one effect.
func (m *Message) HasSurplus() bool {
	return m.Result != nil && m.Result.What == deliverylog.ResultBeyond
}

// HasShortResult reports whether the watched data lacks an effect.
func (m *Message) HasShortResult() bool {
	return m.Result != nil && m.Result.What == deliverylog.ResultShort
}

// HasHalfResult reports whether the watched data is as in the middle of a clean delivery.
func (m *Message) HasHalfResult() bool { return m.Result != nil && m.Half }

// IsOfHandler reports whether the kit has called a handler with the message, as opposed to a consume loop reading it.
func (m *Message) IsOfHandler() bool { return m.OfLoop == nil && !m.InLoop }

// Read groups the events of a log by message.
func Read(l *deliverylog.Log) []*Message {
	facts := FactsOf(l)
	r := logReader{
		facts:        facts,
		isLoop:       l.OfLoop(),
		renews:       l.Has(deliverylog.RenewsClaims),
		shared:       sharedFaults{workers: map[int]*workerFaults{}, activeJobs: map[*Delivery]bool{}},
		window:       afterWindow{isShared: facts.Has(deliverylog.ResultsShared)},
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
func (r *logReader) read(e *deliverylog.Event, line int) {
	r.dead.note(e)
	switch e.What {
	case deliverylog.CallRefused:
		return // nothing was done
	case deliverylog.ServerCrashed:
		r.shared.serverCrashed(r.messages, e.At)
	case deliverylog.TimePasses:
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
	case deliverylog.Delivered, deliverylog.JobBegins:
		r.deliveries++
		d := m.begin(e, r.deliveries)
		r.shared.begin(d, m.Number)
		d.mayHaveDeadConnection = r.dead.mayBeIn(e.Worker)
		if !r.isLoop && r.disconnected[e.Worker] {
			m.Disturbed = true
		}
	case deliverylog.NetworkBroken:
		r.disconnected[e.Worker] = true
	case deliverylog.WorkerCrashed:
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

func (r *logReader) noteInDelivery(m *Message, d *Delivery, e *deliverylog.Event, line int) {
	d.note(e, line)
	if d.IsJob {
		r.shared.activeJobs[d] = true
	}
	id := effectID{e.Message, e.Delivery, e.Detail}
	switch e.What {
	case deliverylog.Acknowledged:
		m.finish(d, e.At, true)
		r.dead.noteAcknowledged(d)
	case deliverylog.HandlerError:
		m.finish(d, e.At, false)
	case deliverylog.KeyMissing:
		r.lacksKey[id] = true
	case deliverylog.EffectApplied, deliverylog.KeyedEffect:
		m.Effects = append(m.Effects, Effect{
			Name: e.Detail, At: e.At, Line: line, Of: e.Delivery, Keyed: e.What == deliverylog.KeyedEffect, LacksKey: r.lacksKey[id],
		})
	case deliverylog.EffectWritten:
		r.written[id] = Effect{At: e.At, Line: line}
	case deliverylog.CommittedEffect:
		w := r.written[id] // zero if the handler has executed the statement itself
		m.Effects = append(m.Effects, Effect{Name: e.Detail, At: w.At, Line: w.Line, Of: e.Delivery, Transaction: true})
	}
}

func (m *Message) begin(e *deliverylog.Event, number int) *Delivery {
	d := &Delivery{Number: number, Worker: e.Worker, Begun: e.At, Returned: Never, CutOff: Never, sharedTo: math.MaxInt}
	d.IsJob = e.What == deliverylog.JobBegins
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

func (m *Message) note(e *deliverylog.Event) {
	if e.What.IsFault() {
		m.Disturbed = true
	}
	switch e.What {
	case deliverylog.OffsetCommitted, deliverylog.UnseenCommit:
		m.committed(e)
	case deliverylog.HandlerError:
		m.LastError = e.Detail
	case deliverylog.EffectExpected:
		m.Expected = wording.AppendNew(m.Expected, e.Detail)
	case deliverylog.ResultMatches, deliverylog.ResultShort, deliverylog.ResultBeyond:
		if m.Result == nil || m.Result.What == deliverylog.ResultMatches {
			m.Result = e
		}
	case deliverylog.OfKind:
		m.Kind = e.Detail
	case deliverylog.JobOverdue:
		m.Overdue = e.Detail
	case deliverylog.Unacknowledged:
		m.Unacknowledged = e.Detail
	case deliverylog.InLoop:
		m.InLoop = true
	case deliverylog.UnusualKey:
		m.HasUnusualKey = true
		m.HasPlainKey = e.Detail == deliverylog.PlainKey
	case deliverylog.ReusedKey:
		m.ReusesKey = true
	case deliverylog.ResultHalf:
		m.Half = true
	case deliverylog.WindowOver:
		m.Forgotten = min(m.Forgotten, e.At)
	case deliverylog.MessageAside, deliverylog.EndsElsewhere:
		m.Aside = true
	case deliverylog.DeliveryIsStuck:
		m.Hangs = true
		m.LastError = ""
	case deliverylog.GivenUp:
		m.GivenUp = true
		// A real crash leaves no error that the code could save, so nobody knows what would have become of this message.
		m.MayBeStuck = m.MayBeStuck || strings.Contains(m.LastError, deliverylog.ErrorOfCrash)
	}
}

func (d *Delivery) note(e *deliverylog.Event, line int) {
	switch e.What {
	case deliverylog.Retried:
		d.noteRetry(line)
	case deliverylog.WorkerCrashed, deliverylog.LostRequest, deliverylog.LostReply, deliverylog.ServerError:
		if e.Detail != deliverylog.ProviderUnavailable { // an unavailable provider does not keep a worker from recording its effect
			d.broken = append(d.broken, loggedFault{at: e.At, line: line})
		}
	case deliverylog.NetworkBroken:
		d.CutOff = min(d.CutOff, e.At)
	}
	d.Events = append(d.Events, *e)
}

// Has reports whether a message of a loop or a relay has an event of one of these kinds.
func (m *Message) Has(steps ...deliverylog.Step) bool { return m.Count(steps...) > 0 }

// Count counts those events.
func (m *Message) Count(steps ...deliverylog.Step) (n int) {
	for _, e := range m.OfLoop {
		if slices.Contains(steps, e.What) {
			n++
		}
	}
	return n
}

// Last returns the last such event of the message.
func (m *Message) Last(what deliverylog.Step) (deliverylog.Event, bool) {
	for _, e := range slices.Backward(m.OfLoop) {
		if e.What == what {
			return e, true
		}
	}
	return deliverylog.Event{}, false
}

// First returns the first such event of the message.
func (m *Message) First(what deliverylog.Step) (deliverylog.Event, bool) {
	for _, e := range m.OfLoop {
		if e.What == what {
			return e, true
		}
	}
	return deliverylog.Event{}, false
}

// AcceptedIn lists the risks that a log accepts.
func AcceptedIn(l *deliverylog.Log) (risks []model.Risk) {
	for _, e := range l.Events {
		if e.What == deliverylog.RiskAccepted {
			risks = append(risks, model.Risk(e.Detail))
		}
	}
	return risks
}
