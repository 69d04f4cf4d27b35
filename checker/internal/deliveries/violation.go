package deliveries

import (
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// Violation is a broken guarantee. It has no text, because writing that reads the whole log.
type Violation struct {
	Kind      Kind
	Log       *deliverylog.Log
	Of        *messagelog.Message
	Invariant model.InvariantID
	wrong     string // the verdict, such as LOST

	// Each further field is set only for the kinds that need it.
	Repeat       messagelog.Repeat         // the first wrong one
	Delivery     *messagelog.Delivery      // was acknowledged too early, or has got a wrong result
	Name         string                    // of the missing effect, or of the id that has changed
	Messages     []*messagelog.Message     // all of a loop
	Earlier      *messagelog.Message       // of a loop: was published first, and had its effect second
	Events       []*messagelog.OutboxEvent // all of a relay
	Event, Later *messagelog.OutboxEvent   // the one of Of, and one that has overtaken it
	Copy         messagelog.Publication    // has the new id
}

// Kind is one way to break a guarantee.
type Kind int

// The kinds.
const (
	// Those of a handler. A loop has some of them, too.
	SurplusInData Kind = iota
	RepeatedEffect
	RefusedDuplicate
	AckWithoutEffect
	Hang
	EndlessRefusal
	MissingAck
	WrongResult

	// Those of a loop.
	RepeatAfterStop
	RepeatedDeadLetter
	NoAckAtAll
	AsideAtShutdown
	AsideWithoutFailure
	CommitWithoutEffect
	DroppedByBroker
	MissingWithoutCommits
	FatalPanic
	StalledLoop
	EndlessPoison
	NeverHandled
	EffectsOutOfOrder

	// Those of a relay.
	PhantomEvent
	NewEventID
	KeyInTwoPartitions
	OvertakenEvent
	UnpublishedEvent
	StalledRelay
	EndlessPublish

	// Kinds is their number.
	Kinds
)

// verdictLost says that a message has ended without its effect. Its invariant also covers messages that may still be waiting.
const verdictLost = string(model.Lost)

func violates(m *messagelog.Message, l *deliverylog.Log, id model.InvariantID, wrong string, kind Kind) *Violation {
	return &Violation{Kind: kind, Log: l, Of: m, Invariant: id, wrong: wrong}
}

// Explainer words what the judge has decided. The judge only copies these words into its report.
type Explainer interface {
	// Explain returns a reason that has only its words and its line.
	Explain(*Violation) checker.Reason
	// DrawStory draws the steps that show a violation.
	DrawStory(*deliverylog.Log, *checker.Reason) string
	// UnclearPlace says why a message that may be in this topic is not proved to be lost.
	UnclearPlace(l *deliverylog.Log, topic string) string
}

// silent is the [Explainer] for a question that needs only the verdict.
type silent struct{}

func (silent) Explain(*Violation) checker.Reason                    { return checker.Reason{} }
func (silent) DrawStory(*deliverylog.Log, *checker.Reason) string   { return "" }
func (silent) UnclearPlace(_ *deliverylog.Log, topic string) string { return topic }

func (r *judgement) reasonOf(v *Violation) checker.Reason {
	reason := r.explainer.Explain(v)
	reason.Invariant = v.Invariant
	reason.Statement = v.Invariant.Statement()
	reason.MessageID = wording.MessageName(v.Of.Number)
	reason.Wrong = v.wrong
	return reason
}
