package deliveries

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model"
)

// resultIsThatOfWork requires that each call of a wrapper returns the result of work that has had its effect. If the work has
// happened once, all duplicates thus get the same result.
func resultIsThatOfWork(m *messagelog.Message, l *model.DeliveryLog) *Violation {
	if m.MayBeLost || m.Facts.Has(model.ServerLostData) {
		return nil
	}
	for _, d := range m.InOrder() {
		result, hasResult := d.Last(model.WrapperReturned)
		hasMadeIt := func(e messagelog.Effect) bool { return result.Detail == fmt.Sprint(model.ResultOfDelivery, e.Of) }
		if !hasResult || !d.Acknowledged || slices.ContainsFunc(m.Effects, hasMadeIt) {
			continue
		}
		found := violates(m, l, model.DoneStaysDone, "WRONG RESULT", WrongResult)
		found.Delivery = d
		return found
	}
	return nil
}
