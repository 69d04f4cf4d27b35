package observe

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model"
)

// Oracle knows what the watching queries return after clean deliveries. One goroutine uses it at a time.
type Oracle struct {
	// Clean restores the data, makes and seeds n new messages, delivers those of order (from 1) once each and one after the other,
	// and reads the result.
	Clean func(ctx context.Context, n int, order []int) (Result, error)

	mask     mask
	commutes bool // the order of two messages does not show in the result
	known    map[string]Result
	watches  []string
}

// Learn finds the mask. It returns an error if a query is of no use.
func (o *Oracle) Learn(ctx context.Context, test string) (err error) {
	var runs [3]Result
	for i := range runs {
		if runs[i], err = o.Clean(ctx, 1, []int{1}); err != nil {
			return err
		}
	}
	if o.mask, err = learnMask(runs); err != nil {
		return fmt.Errorf("scenarios: %s: %w", test, err)
	}
	o.known = map[string]Result{}
	start, err := o.after(ctx, 1, nil)
	if err != nil {
		return err
	}
	for i, t := range o.mask.apply(runs[0]) {
		if o.watches = append(o.watches, t.watch); t.equal(start[i]) && strings.Contains(o.mask.String(), t.watch+".") {
			return fmt.Errorf("scenarios: %s: the watch %s sees no change after a clean delivery outside its mask (%s); "+
				"watch a value that is the same in each run, such as the days between two times", test, t.watch, o.mask)
		}
		if t.equal(start[i]) {
			return fmt.Errorf("scenarios: %s: the watch %s (%s) sees no change after a clean delivery: it returns %s before and after; "+
				"check the query and the message, or use scenarios.DeferredWork if a job does the work later", test, t.watch, strings.Join(t.Columns, ", "), t.describe(t))
		}
	}
	forward, err := o.after(ctx, 2, []int{1, 2})
	if err != nil {
		return err
	}
	backward, err := o.after(ctx, 2, []int{2, 1})
	o.commutes = forward.Equal(backward)
	return err
}

// Claim says what a pass proves.
func (o *Oracle) Claim() string {
	text := "watched: " + strings.Join(o.watches, ", ")
	if len(o.mask) > 0 {
		text += "; masked: " + o.mask.String()
	}
	return text
}

func (o *Oracle) after(ctx context.Context, n int, order []int) (Result, error) {
	key := fmt.Sprint(n, order)
	if r, found := o.known[key]; found {
		return r, nil
	}
	r, err := o.Clean(ctx, n, order)
	if err != nil {
		return nil, err
	}
	o.known[key] = o.mask.apply(r)
	return o.known[key], nil
}

// Prepare makes all clean deliveries for plans with n messages, so that [Oracle.Judge] can run in the middle of one.
func (o *Oracle) Prepare(ctx context.Context, n int) error {
	for order := range o.orders(n, nil) {
		if _, err := o.after(ctx, n, order); err != nil {
			return err
		}
	}
	return nil
}

// orders yields each order of each set of messages that has the due ones, small sets first.
func (o *Oracle) orders(n int, due []int) iter.Seq[[]int] {
	return func(yield func([]int) bool) {
		var extend func(order []int, size int) bool
		extend = func(order []int, size int) bool {
			if len(order) == size {
				return slices.ContainsFunc(due, func(k int) bool { return !slices.Contains(order, k) }) || yield(order)
			}
			for k := 1; k <= n; k++ {
				skips := slices.Contains(order, k) || o.commutes && n > 3 && len(order) > 0 && k < order[len(order)-1]
				if !skips && !extend(append(slices.Clip(order), k), size) {
					return false
				}
			}
			return true
		}
		for size := len(due); size <= n && extend(nil, size); size++ {
		}
	}
}

// Judge compares a result with the clean ones. The due messages must have had their effect, and the others may. It returns events
// with Message, What and Detail, and reports whether the result is right.
func (o *Oracle) Judge(ctx context.Context, found Result, n int, due []int) (events []model.DeliveryEvent, right bool, err error) {
	found = o.mask.apply(found)
	start, err := o.after(ctx, n, nil)
	if err != nil {
		return nil, false, err
	}
	var closest Result
	for order := range o.orders(n, due) {
		expected, err := o.after(ctx, n, order)
		if err != nil {
			return nil, false, err
		}
		if closest == nil || len(differences(found, expected)) < len(differences(found, closest)) {
			closest = expected
		}
		if found.Equal(expected) {
			events, right = matching(found, start, order, due)
			return events, right, nil
		}
	}
	i := differences(found, closest)[0]
	e := found[i].deviation(closest[i], start[i])
	if len(due) > 0 && !slices.Contains(due, e.Message) {
		e.Message = due[0]
	}
	for _, k := range due { // one message carries the finding
		events = append(events, model.DeliveryEvent{Message: k, What: model.ResultMatches})
	}
	return append(events, e), false, nil
}

// deviation says whether a table has too much or too little.
func (t table) deviation(expected, start table) model.DeliveryEvent {
	e := model.DeliveryEvent{Message: max(t.message, 1), What: model.ResultShort, Detail: fmt.Sprintf("%s: expected %s, found %s", t.watch, expected.describe(t), t.describe(expected))}
	if slices.Compare(t.distance(start), expected.distance(start)) > 0 {
		e.What = model.ResultBeyond
	}
	return e
}

func differences(a, b Result) (tables []int) {
	for i := range a {
		if !a[i].equal(b[i]) {
			tables = append(tables, i)
		}
	}
	return tables
}

// matching is for a result that equals a clean one. A message that left no trace is lost all the same: code that takes it for
// another message does so in the clean deliveries, too.
func matching(found, start Result, order, due []int) (events []model.DeliveryEvent, right bool) {
	right = true
	for _, k := range order {
		e := model.DeliveryEvent{Message: k, What: model.ResultMatches}
		own := slices.IndexFunc(found, func(t table) bool { return t.message == k })
		changed := slices.ContainsFunc(differences(found, start), func(i int) bool { return found[i].message == k })
		if own >= 0 && !changed && slices.Contains(due, k) && len(differences(found, start)) > 0 {
			e.What, e.Detail, right = model.ResultShort, fmt.Sprintf("%s: expected a change, found %s", found[own].watch, found[own].describe(start[own])), false
		}
		events = append(events, e)
	}
	return events, right
}
