package deliverylog

import (
	"fmt"
	"slices"
	"time"
)

// Log records what happened to the messages that a handler or a consume loop received in one plan. A handler has no
// record that the kit could read, so the log holds deliveries, faults and effects, in the order in which they happened.
// [Log.Print] writes it as text and [Parse] reads it back.
type Log struct {
	Handler string // the name of its harness
	// Scene says what happens to the message, such as "two workers receive the message at once". Advice says what usually
	// makes a handler fail there.
	Scene, Advice string
	Seed          uint64
	// Lease is how long the kit takes a worker's claim for valid, from the beginning of its delivery.
	Lease  time.Duration
	Events []Event
}

// Event is one line of a [Log].
type Event struct {
	At       time.Duration // since the plan began, in microseconds
	Message  int           // from 1; 0: the event concerns all messages of a worker
	Delivery int           // from 1, counted for each message; 0: the event belongs to no delivery
	Worker   int           // from 1; 0: none
	What     Step
	// Partition and Offset say where a message of a consume loop lies. Only the steps for which HasOffset is true have them.
	Partition int
	Offset    int64
	Detail    string // for people: the handler's error, or the request that was lost
	// Connection tells apart the connections on which the requests of a [Statement] were sent, from 1; 0: it is unknown.
	Connection int
	// Transaction tells apart the SQL transactions of statements, from 1; 0: there is none, or it is unknown.
	Transaction int
	// Writes is set at the last statement of a transaction, and at one that needs none; empty: the log does not tell.
	Writes Writes
	// Status is the HTTP status with which a webhook has answered, at [Acknowledged] and [HandlerError]; 0: there is none.
	Status int
	// Source is the line of the user's code that has sent a request, made an effect or written a status, such as
	// "billing/charge.go:17"; empty: it is unknown. The path begins at the root of the repository.
	Source string
	// IsUnowned says that a loop's request names no message. Message and Delivery are then only those that the loop had last.
	IsUnowned bool
}

// Writes says what became of the writes of a transaction, or of a single statement.
type Writes string

// The ends of a transaction.
const (
	Kept       Writes = "kept"
	RolledBack Writes = "rolled-back"
)

// Step is what happened.
type Step string

// The steps of a delivery.
const (
	Delivered     Step = "delivered"
	StandsBefore  Step = "stands-before-effect"
	StandsAfter   Step = "stands-after-effect"
	LateRequest   Step = "request-late" // the kit holds it back until the delivery continues
	Continues     Step = "continues"
	EffectFails   Step = "effect-fails" // the kit refused it, and nothing was done
	EffectApplied Step = "effect"       // outside the handler's database; it counts at once
	EffectWritten Step = "effect-in-transaction"
	MessageAside  Step = "put-aside"
	Acknowledged  Step = "acknowledged"
	HandlerError  Step = "error"

	// The faults that the kit injects.
	WorkerCrashed   Step = "worker-crashed"
	ContextEnded    Step = "context-ended"
	LostRequest     Step = "request-lost"
	LostReply       Step = "reply-lost"
	LostLastReply   Step = "last-reply-lost" // of the last request: the server has done all that it was asked
	DeliveryIsStuck Step = "does-not-return"

	// The end of the plan, for each message.
	CommittedEffect Step = "effect-committed" // one for each row that the handler's transactions have left
	GivenUp         Step = "given-up"         // the handler still returned errors after several leases
)

// AsCheck is the detail of [Delivered] if the message was done already, and the kit delivers it again to see what happens.
const AsCheck = "once more, as a check"

// InSameProcess is the detail of [Delivered] if it runs through the handler of worker 1.
const InSameProcess = "in the process of worker 1"

// UnderNewID is the detail of [Delivered] if the sender tells of the same event in another message.
const UnderNewID = "under a new id"

func deliverySteps() []Step {
	return append(slices.Concat(loopSteps(), laterSteps(), relaySteps(), limitSteps()), []Step{
		Delivered, StandsBefore, StandsAfter, LateRequest, Continues, EffectFails, EffectApplied, EffectWritten, MessageAside, Acknowledged, HandlerError,
		WorkerCrashed, ContextEnded, LostRequest, LostReply, LostLastReply, DeliveryIsStuck, CommittedEffect, GivenUp,
	}...)
}

// Validate returns an error that names the first event that cannot be.
func (l *Log) Validate() error {
	type delivery struct{ message, number int }
	begun, isLoop := map[delivery]bool{}, l.OfLoop() || l.OfRelay()
	last := time.Duration(0)
	for i, e := range l.Events {
		d, begins := delivery{e.Message, e.Delivery}, e.What == Delivered || e.What == JobBegins
		switch {
		case e.At < last:
			return fmt.Errorf("model: delivery log: event %d happened before the previous one", i+1)
		case isLoop && !begins && e.Delivery == 0 && e.Message >= 0 && e.Worker >= 0:
		case e.Message < 1 || e.Delivery < 1 || e.Worker < 1:
			return fmt.Errorf("model: delivery log: event %d needs a message, a delivery and a worker, each from 1", i+1)
		case begins && begun[d]:
			return fmt.Errorf("model: delivery log: event %d begins delivery %d again", i+1, e.Delivery)
		case !begins && !begun[d]:
			return fmt.Errorf("model: delivery log: event %d belongs to delivery %d, which has not begun", i+1, e.Delivery)
		}
		begun[d], last = e.Delivery > 0, e.At
	}
	return nil
}
