package judge

import (
	"fmt"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/model/history"
)

// Text judges a printed history of a store or of a message handler, whatever program wrote it. An error says which line
// cannot be read.
//
// A history does not say which keys the store refuses. So a key that was never accepted counts as one that it cannot hold,
// and [checker.Report.Gaps] names it.
func Text(text string) (checker.Report, error) {
	if deliverylog.IsLog(text) {
		l, err := deliverylog.Parse(text)
		if err != nil {
			return checker.Report{}, err
		}
		return Deliveries(l), nil
	}
	h, err := history.Parse(text)
	if err != nil {
		return checker.Report{}, err
	}
	accepted := map[model.Key]bool{}
	for i := range h.Operations {
		if o := &h.Operations[i]; o.Answer.Outcome == model.OK {
			accepted[o.Key] = true
		}
	}
	h.Contract.AcceptsKey = func(consumer, id string) error {
		if !accepted[model.Key{Consumer: consumer, ID: id}] {
			return model.ErrRefused
		}
		return nil
	}
	r := stores.Check(h)
	listed := map[model.Key]bool{}
	for i := range h.Operations {
		o := &h.Operations[i]
		if o.Kind.Keyed() && o.Answer.Outcome == model.NotApplied && o.Fault == 0 && !accepted[o.Key] && !listed[o.Key] {
			listed[o.Key] = true
			r.Gaps = append(r.Gaps, fmt.Sprintf("the store accepted no call for the key %+q %+q, and a history does not say whether it has to hold that key", o.Key.Consumer, o.Key.ID))
		}
	}
	return r, nil
}
