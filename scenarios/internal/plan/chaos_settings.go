package plan

import (
	"fmt"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
)

// ChaosSettings are the broker's settings and the messages' effect modes of a plan in the chaos tier.
type ChaosSettings struct {
	// Class is the kind of faults in the plan, and its row in the guarantee matrix.
	Class FaultClass
	// EffectModes say how each message has its effect, by key.
	EffectModes []EffectMode

	Lease      time.Duration // of every claim
	AckTimeout time.Duration // after which the broker redelivers an unacknowledged message
	Tick       time.Duration // how far the time moves between two rounds
	Rounds     int           // with faults; rounds without faults follow until every message is settled
	DeadAfter  int           // deliveries after which a message becomes a dead letter; 0: never
	Partitions int           // the broker keeps the order within a partition; 0: no order
}

// MostPolled is how many messages a batch consumer takes in an even round. Each other poll takes one.
const MostPolled = 3

// FaultClass is a kind of faults: one row of the guarantee matrix.
type FaultClass string

// The classes.
const (
	ClassNone          FaultClass = "none"   // no faults: what the other rows compare to
	ClassBroker        FaultClass = "broker" // lost acknowledgements, duplicates, another order
	ClassWorkerCrash   FaultClass = "worker-crash"
	ClassStalledWorker FaultClass = "stalled-worker"  // a worker stalls beyond its lease and continues
	ClassRequest       FaultClass = "request"         // one request of one call
	ClassHandler       FaultClass = "handler"         // errors, cancelled contexts, poisoned messages, dead letters
	ClassEffect        FaultClass = "external-effect" // the request for an external effect, or its reply, is lost
	ClassClock         FaultClass = "clock"
	ClassWindow        FaultClass = "window" // redelivery at the end of the dedup window, while Prune runs
	ClassNetwork       FaultClass = "network"
	ClassServerCrash   FaultClass = "server-crash"   // kill -9 and restart
	ClassServerPause   FaultClass = "server-pause"   // longer than the lease
	ClassServerRestart FaultClass = "server-restart" // an orderly stop and start
	ClassConnections   FaultClass = "connections"    // the server accepts no more connections
	ClassFailover      FaultClass = "failover"
	ClassAll           FaultClass = "all" // several classes at once, without those of the server
)

// ClassAtRates belongs to the delivery experiment and has no row in the matrix: acknowledgements are lost and workers
// crash at given rates. Each message has the amount 1, so that the balance counts effects.
const ClassAtRates FaultClass = "at-rates"

// Faults names the faults of a class for people. It is empty for a class that the table of harm by cause does not name.
func (c FaultClass) Faults() string {
	return map[FaultClass]string{
		ClassBroker:        "redeliveries",
		ClassHandler:       "failed work",
		ClassWorkerCrash:   "worker crashes",
		ClassStalledWorker: "stalls",
		ClassRequest:       "lost requests or replies",
		ClassClock:         "wrong clocks",
		ClassNetwork:       "bad networks",
		ClassServerCrash:   "server crashes",
		ClassServerPause:   "server pauses",
		ClassServerRestart: "server restarts",
		ClassConnections:   "connection limits",
		ClassFailover:      "failovers",
	}[c]
}

// FaultClasses lists the rows of the guarantee matrix.
func FaultClasses() []FaultClass {
	return []FaultClass{ClassNone, ClassBroker, ClassWorkerCrash, ClassStalledWorker, ClassRequest, ClassHandler, ClassEffect, ClassClock,
		ClassWindow, ClassNetwork, ClassAll, ClassServerCrash, ClassServerPause, ClassServerRestart, ClassConnections, ClassFailover}
}

// OfServer reports whether the faults hit every user of the server.
func (c FaultClass) OfServer() bool {
	switch c {
	case ClassServerCrash, ClassServerPause, ClassServerRestart, ClassConnections, ClassFailover:
		return true
	}
	return false
}

// IsShownBy reports whether a fault of a plan is evidence for the plan's class. Other faults only go with those, such as the lost
// acknowledgements that bring a message back after a server's crash.
func (c FaultClass) IsShownBy(f Fault) bool {
	switch {
	case c.OfServer():
		return f.OfServer()
	case c == ClassNetwork:
		return f.OfNetwork()
	case c == ClassHandler:
		return f.OfHandler()
	case c == ClassWindow:
		return f == PruneRuns
	}
	return true
}

// EffectMode is how a message has its effect: one column of the guarantee matrix. For an external effect behind a
// claim it is the name of the effect's [model.Guard].
type EffectMode string

// The other modes.
const (
	Committed   EffectMode = "committed"     // in one transaction with the DONE record
	InInbox     EffectMode = "inbox"         // in one transaction with the inbox row
	ByConsumer  EffectMode = "own"           // a whole consumer does it
	AtMostOnce  EffectMode = "at-most-once"  // without a store: acknowledged first, then handled
	AtLeastOnce EffectMode = "at-least-once" // without a store: handled first, then acknowledged
)

// Guard is what protects an external effect from happening twice.
func (m EffectMode) Guard() model.Guard {
	switch m {
	case Committed, InInbox, ByConsumer:
		return ""
	case AtMostOnce, AtLeastOnce:
		return model.Unguarded
	}
	return model.Guard(m)
}

// HasStore reports whether a store remembers the message.
func (m EffectMode) HasStore() bool { return m != AtMostOnce && m != AtLeastOnce }

func (m EffectMode) known() bool {
	switch m {
	case Committed, InInbox, ByConsumer, AtMostOnce, AtLeastOnce:
		return true
	}
	return m.Guard().Known()
}

func (c *ChaosSettings) lines() []string {
	lines := []string{fmt.Sprintf("chaos class=%s lease=%v ack-timeout=%v tick=%v rounds=%d dead-after=%d partitions=%d",
		c.Class, c.Lease, c.AckTimeout, c.Tick, c.Rounds, c.DeadAfter, c.Partitions)}
	for i, mode := range c.EffectModes {
		lines = append(lines, fmt.Sprintf("effect k%d %s", i+1, mode))
	}
	return lines
}

func (c *ChaosSettings) parse(rest string) error {
	fields := []stepField{
		textField("class", &c.Class, func() []FaultClass { return append(FaultClasses(), ClassAtRates) }),
		durationField("lease", &c.Lease), durationField("ack-timeout", &c.AckTimeout),
		durationField("tick", &c.Tick), numberField("rounds", &c.Rounds), numberField("dead-after", &c.DeadAfter), numberField("partitions", &c.Partitions),
	}
	if err := setFields(fields, strings.Fields(rest)); err != nil {
		return err
	}
	if c.Partitions > maxPartitions || c.DeadAfter > maxRounds {
		return fmt.Errorf("want at most %d partitions, and dead-after at most %d", maxPartitions, maxRounds)
	}
	if c.Class == "" || c.Lease <= 0 || c.AckTimeout <= 0 || c.Tick <= 0 || c.Rounds < 0 || c.DeadAfter < 0 || c.Partitions < 0 {
		return fmt.Errorf("want a class, and a lease, an ack-timeout and a tick above zero")
	}
	return nil
}

// parseEffectMode reads the mode of the next message.
func (p *Plan) parseEffectMode(rest string) error {
	name, mode, _ := strings.Cut(rest, " ")
	switch {
	case p.Chaos == nil:
		return fmt.Errorf("want the chaos line before the effects")
	case name != fmt.Sprintf("k%d", len(p.Chaos.EffectModes)+1) || len(p.Chaos.EffectModes) == len(p.Keys):
		return fmt.Errorf("%q is not the next message", name)
	case !EffectMode(mode).known():
		return fmt.Errorf("unknown effect mode %q", mode)
	}
	p.Chaos.EffectModes = append(p.Chaos.EffectModes, EffectMode(mode))
	return nil
}
