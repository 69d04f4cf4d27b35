package deliveries

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// resultIsThatOfWork requires that each call of a wrapper returns the result of work that has had its effect. If the work has
// happened once, all duplicates thus get the same result.
func resultIsThatOfWork(m *messagelog.Message, l *deliverylog.Log) *Violation {
	if m.MayBeLost || m.Facts.Has(deliverylog.ServerLostData) {
		return nil
	}
	for _, d := range m.InOrder() {
		result, hasResult := d.Last(deliverylog.WrapperReturned)
		hasMadeIt := func(e messagelog.Effect) bool { return result.Detail == fmt.Sprint(deliverylog.ResultOfDelivery, e.Of) }
		if !hasResult || !d.Acknowledged || slices.ContainsFunc(m.Effects, hasMadeIt) {
			continue
		}
		found := violates(m, l, model.DoneStaysDone, "WRONG RESULT", WrongResult)
		found.Delivery = d
		return found
	}
	return nil
}
