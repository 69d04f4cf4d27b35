package checker

import (
	"cmp"
	"sync"
	"time"

	"github.com/effectonce/effectonce/model"
)

// logFacts answers questions about a whole log. A rule runs for each message, so it must not scan the log itself.
type logFacts struct {
	details        map[model.DeliveryStep]string // for each step in the log, its first detail that is not empty
	messageFaults  map[model.DeliveryStep]bool   // the faults that hit a message
	hasFault       bool
	severalWorkers bool
	firstOutage    time.Duration   // never if there was none
	returns        []time.Duration // when a loop returned, in order

	told func() map[deliveryID][]ToldEvent // only advice needs it
}

type deliveryID struct{ message, number int }

func factsOf(l *model.DeliveryLog) *logFacts {
	f := &logFacts{details: map[model.DeliveryStep]string{}, messageFaults: map[model.DeliveryStep]bool{}, firstOutage: never}
	for i := range l.Events {
		f.note(&l.Events[i])
	}
	f.told = sync.OnceValue(func() map[deliveryID][]ToldEvent {
		return groupBy(TellDeliveries(l), func(e ToldEvent) deliveryID { return deliveryID{e.Message, e.Delivery} })
	})
	return f
}

func (f *logFacts) note(e *model.DeliveryEvent) {
	f.details[e.What] = cmp.Or(f.details[e.What], e.Detail)
	if e.Worker > 1 {
		f.severalWorkers = true
	}
	if e.What.IsFault() {
		f.hasFault = true
		if e.Message > 0 {
			f.messageFaults[e.What] = true
		}
	}
	switch e.What {
	case model.NetworkBroken, model.ServerCrashed:
		f.firstOutage = min(f.firstOutage, e.At)
	case model.LoopReturned:
		f.returns = append(f.returns, e.At)
	}
}

func (f *logFacts) has(step model.DeliveryStep) bool {
	_, has := f.details[step]
	return has
}

func groupBy[T any, K comparable](items []T, keyOf func(T) K) map[K][]T {
	groups := map[K][]T{}
	for _, item := range items {
		key := keyOf(item)
		groups[key] = append(groups[key], item)
	}
	return groups
}
