package playscenes

import (
	"slices"

	"github.com/effectonce/effectonce/model"
)

// InOrder returns a sorted copy: code that does not return may still write to the original.
func InOrder(events []model.DeliveryEvent) []model.DeliveryEvent {
	return slices.SortedStableFunc(slices.Values(events), func(a, b model.DeliveryEvent) int { return int(a.At - b.At) })
}
