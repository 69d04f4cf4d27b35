package messagelog

import (
	"cmp"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
)

// Facts answers questions about a whole log. A rule runs for each message, so it must not scan the log itself.
type Facts struct {
	Details        map[deliverylog.Step]string // for each step in the log, its first detail that is not empty
	MessageFaults  map[deliverylog.Step]bool   // the faults that hit a message
	hasFault       bool
	SeveralWorkers bool
	FirstOutage    time.Duration   // never if there was none
	Returns        []time.Duration // when a loop returned, in order
	Pauses         []time.Duration // when each pause ended

	Log *deliverylog.Log
	// steps is nil until the first trace needs it.
	steps map[DeliveryID][]Step
}

// DeliveryID names one delivery, or one job, of a message.
type DeliveryID struct{ Message, Number int }

// FactsOf reads a log once.
func FactsOf(l *deliverylog.Log) *Facts {
	f := &Facts{Log: l, Details: map[deliverylog.Step]string{}, MessageFaults: map[deliverylog.Step]bool{}, FirstOutage: Never}
	for i := range l.Events {
		f.note(&l.Events[i])
	}
	return f
}

func (f *Facts) note(e *deliverylog.Event) {
	f.Details[e.What] = cmp.Or(f.Details[e.What], e.Detail)
	if e.Worker > 1 {
		f.SeveralWorkers = true
	}
	if e.What.IsFault() {
		f.hasFault = true
		if e.Message > 0 {
			f.MessageFaults[e.What] = true
		}
	}
	switch e.What {
	case deliverylog.NetworkBroken, deliverylog.ServerCrashed:
		f.FirstOutage = min(f.FirstOutage, e.At)
	case deliverylog.TimePasses:
		f.Pauses = append(f.Pauses, e.At)
	case deliverylog.LoopReturned:
		f.Returns = append(f.Returns, e.At)
	}
}

// Has reports whether the log has such an event.
func (f *Facts) Has(step deliverylog.Step) bool {
	_, has := f.Details[step]
	return has
}
