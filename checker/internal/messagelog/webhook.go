package messagelog

import (
	"net/http"
	"slices"

	"github.com/effectonce/effectonce/model/deliverylog"
)

// RefusalOfFinished returns the 4xx with which a webhook has refused each duplicate between two effects, although nothing had failed
// since the first one began. Such a repeat may only come from the kit, which has gone on until the record expired. Otherwise it
// returns 0.
func (m *Message) RefusalOfFinished(r Repeat) (status int) {
	first, second := m.Deliveries[r.First.Of], m.Deliveries[r.Second.Of]
	if !first.Acknowledged || m.Facts.Has(deliverylog.OfMiddleware) || m.Facts.Has(deliverylog.ServerCrashed) {
		return 0
	}
	for _, d := range m.InOrder() {
		hasFault := slices.ContainsFunc(d.Events, func(e deliverylog.Event) bool { return e.What.IsFault() })
		refusal, _ := d.Last(deliverylog.HandlerError)
		switch {
		case d.stopped() < first.Begun, d.Number > second.Number:
		case hasFault, d.Overlaps(first):
			return 0
		case d == first, d == second:
		case refusal.Status < http.StatusBadRequest || refusal.Status >= http.StatusInternalServerError:
			return 0
		default:
			status = refusal.Status
		}
	}
	return status
}
