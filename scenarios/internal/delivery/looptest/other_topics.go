package looptest

import (
	"maps"
	"slices"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
)

// noteOtherTopics notes in which other topics a message lies in the end. The caller holds x.mu.
func (x *execution) noteOtherTopics(m *message, isLost bool, elsewhere []adapters.Elsewhere) {
	found := x.suite.outputs.DeadLetters(m.forms, elsewhere)
	if len(found) > 0 || m.aside {
		x.suite.asides.Store(true)
	}
	for _, topic := range slices.Sorted(maps.Keys(found)) {
		if found[topic] >= model.ManyCopies {
			x.add(model.DeliveryEvent{Message: m.number, What: model.EndsRepeated, Detail: topic})
		}
		if isLost {
			x.add(model.DeliveryEvent{Message: m.number, What: model.EndsElsewhere, Detail: topic})
		}
	}
	if !isLost || len(found) > 0 || m.deliveries == 0 {
		return
	}
	for _, topic := range x.suite.outputs.Unclear(x.forms, elsewhere) {
		x.add(model.DeliveryEvent{Message: m.number, What: model.EndsUnclear, Detail: topic})
	}
}
