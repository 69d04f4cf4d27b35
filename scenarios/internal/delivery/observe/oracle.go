package observe

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// Oracle knows what the watching queries return after clean deliveries. One goroutine uses it at a time.
type Oracle struct {
	// Clean restores the data, makes and seeds n new messages, delivers those of order (from 1) once each and one after the other,
	// and reads the result. At each [Pause] it ages the data.
	Clean func(ctx context.Context, n int, order []int, pause time.Duration) (Result, error)
	// TryUsedWorker runs once the mask is known, unless it is nil. isUsual compares the result of one message with those of new workers.
	TryUsedWorker func(ctx context.Context, isUsual func(Result) bool) error
	// Restores says that each run of Clean begins with the same data.
	Restores bool
	// MayRepeat says that the test accepts a surplus, which must then not hide a loss.
	MayRepeat bool
	// JudgesTotal says that plans use [Oracle.JudgeTotal], which does not know when each message had its effect.
	JudgesTotal bool
	// Events is nil unless the test has several about one entity.
	Events *Events

	mask                mask
	commutes            bool // the order of two messages does not show in the result
	known               map[string]Result
	watches             []string
	idle                []string // the watches that a second message leaves as they are
	totals              []column // masked as serials, although they may only grow because nothing restores them
	groups              []group
	intermediateResults []Result // nameless
	drift               drift
}

// Learn finds the mask. It returns an error if a query is of no use.
func (o *Oracle) Learn(ctx context.Context, test string) (err error) {
	var runs [3]Result
	for i := range runs {
		if runs[i], err = o.Clean(ctx, 1, []int{1}, 0); err != nil {
			return err
		}
	}
	if o.mask, err = learnMask(runs, nil); err != nil {
		return fmt.Errorf("scenarios: %s: %w", test, err)
	}
	if o.TryUsedWorker != nil {
		if err := o.TryUsedWorker(ctx, func(r Result) bool { return o.mask.apply(r).Equal(o.mask.apply(runs[2])) }); err != nil {
			return err
		}
	}
	o.known = map[string]Result{}
	if err := o.widenMask(ctx, test, runs[0]); err != nil {
		return err
	}
	start, err := o.cleanResult(ctx, 1, nil)
	if err != nil {
		return err
	}
	for i, t := range o.mask.apply(runs[0]) {
		if err := o.checkChange(t, start[i]); err != nil {
			return fmt.Errorf("scenarios: %s: %w", test, err)
		}
		o.watches = append(o.watches, t.watch)
		for c := range t.Columns {
			if !o.Restores && slices.Contains(start[i].values(c), string(serial)) {
				o.totals = append(o.totals, t.column(c))
			}
		}
	}
	if o.Events != nil {
		return nil
	}
	return o.learnSecond(ctx)
}

// widenMask adds what a second message generates, or what other orders of the events do. first is the result of a clean run.
func (o *Oracle) widenMask(ctx context.Context, test string, first Result) error {
	if o.Events == nil {
		return o.maskSecond(ctx)
	}
	if err := o.Events.checkExpected(first); err != nil {
		return fmt.Errorf("scenarios: %s: %w", test, err)
	}
	err := o.learnOrders(ctx, first)
	o.JudgesTotal = true
	return err
}

// maskSecond finds what is generated only from the second message on, such as the hash of the previous row.
func (o *Oracle) maskSecond(ctx context.Context) (err error) {
	var runs [3]Result
	both := []int{1, 2}
	for i := range runs {
		if i == 2 && o.mask.apply(runs[0]).Equal(o.mask.apply(runs[1])) {
			break
		}
		if runs[i], err = o.Clean(ctx, len(both), both, 0); err != nil {
			return err
		}
	}
	if runs[2] != nil {
		if wider, err := learnMask(runs, o.mask); err == nil { // otherwise the scenes show the difference
			o.mask = wider
		}
	}
	o.known = map[string]Result{fmt.Sprint(len(both), both): o.mask.apply(runs[1])}
	return nil
}

// checkChange returns an error if a watch returns the same before and after a clean delivery.
func (o *Oracle) checkChange(t, start table) error {
	switch {
	case !t.fits(start, 0) || o.Events.expects(t.watch):
		return nil
	case o.Events != nil:
		return fmt.Errorf("the watch %s returns %s before and after all events; check the query and the messages, or say with Expect what it must return", t.watch, t.describe(t))
	case !o.Restores && strings.Contains(t.describe(t), string(serial)):
		return fmt.Errorf("the watch %s grows from one clean delivery to the next, because the kit cannot restore the data; watch each message with $1, or %s", t.watch, toRestore)
	case strings.Contains(o.mask.String(), t.watch+"."):
		return fmt.Errorf("the watch %s sees no change after a clean delivery outside its mask (%s); "+
			"watch a value that is the same in each run, such as the days between two times", t.watch, o.mask)
	}
	return fmt.Errorf("the watch %s (%s) %w: it returns %s before and after", t.watch, strings.Join(t.Columns, ", "), ErrNoChange, t.describe(t))
}

// ErrNoChange is part of the error for a watch that shows no effect.
var ErrNoChange = errors.New("sees no change after a clean delivery")

const toRestore = "give the kit the rights to restore each table, and leave out triggers that it cannot switch off"

// learnSecond looks at what a second message does.
func (o *Oracle) learnSecond(ctx context.Context) (err error) {
	var results [3]Result
	for i, order := range [][]int{{1}, {1, 2}, {2, 1}} {
		if results[i], err = o.cleanResult(ctx, 2, order); err != nil {
			return err
		}
	}
	firstOnly := results[0]
	forward, backward := results[1], results[2]
	o.commutes = forward.Equal(backward)
	o.idle = slices.Clone(o.watches)
	for _, i := range differences(forward, firstOnly, 0) {
		o.idle = Without(o.idle, []string{forward[i].watch})
	}
	return nil
}

// Idle returns the watches that only the first of two messages changes.
func (o *Oracle) Idle() []string { return o.idle }

// Watches returns the names of the watching queries.
func (o *Oracle) Watches() []string { return o.watches }

// Claim says what a pass proves.
func (o *Oracle) Claim() string {
	text := "watched: " + strings.Join(o.watches, ", ")
	if len(o.mask) > 0 {
		text += "; masked: " + o.mask.String()
	}
	if apart := o.orderedApart(); apart != "" {
		text += "; written in separate transactions, so each may have its own order of messages: " + apart
	}
	return text
}

// Doubts lists what the mask may hide.
func (o *Oracle) Doubts() (all []checker.Note) {
	for _, c := range o.totals {
		doubt := fmt.Sprintf("the kit cannot restore the data, so %s may be a total, which its mask hides; watch each message with $1, or %s", c, toRestore)
		all = append(all, note.New(note.HiddenTotal, doubt))
	}
	return append(all, o.Events.doubts()...)
}

// Duplicate compares the results before and after a duplicate, which came so long after its message. It returns what the duplicate
// has changed under the mask. If that may be a total, no pass is possible.
func (o *Oracle) Duplicate(before, after Result, took time.Duration) (doubts []string, limit string) {
	for _, c := range o.mask.changes(before, after, took) {
		if slices.Contains(o.totals, c) {
			limit = fmt.Sprintf("a duplicate changes %s, as each message does. But the kit cannot restore the data, so it cannot tell a total from a sequence; watch each message with $1, or %s", c, toRestore)
		}
		doubts = append(doubts, fmt.Sprintf("a duplicate changes %s, which the mask hides. If that is harmless, leave the column out of the query", c))
	}
	return doubts, limit
}

// HasFutureTime reports whether the mask hides a time that is still to come.
func (o *Oracle) HasFutureTime(r Result) bool {
	return slices.ContainsFunc(o.mask.apply(r), func(t table) bool {
		return slices.ContainsFunc(t.latest, func(at time.Time) bool { return time.Until(at) > time.Minute })
	})
}

// cleanResult returns the masked result of a clean run, and caches it. The result is nil if the code refuses a message after a
// pause of the order.
func (o *Oracle) cleanResult(ctx context.Context, n int, order []int) (Result, error) {
	key := fmt.Sprint(n, order)
	if r, found := o.known[key]; found {
		return r, nil
	}
	r, err := o.Clean(ctx, n, order, o.drift.pause())
	r = o.mask.apply(r)
	if slices.Contains(order, Pause) {
		for i := range r {
			r[i].latest = nil
		}
		if errors.Is(err, ErrRefused) {
			r, err = nil, nil
		}
	}
	if err == nil {
		o.known[key] = r
	}
	return r, err
}

// Prepare makes all clean deliveries for plans with n messages, so that [Oracle.Judge] can run in the middle of one.
func (o *Oracle) Prepare(ctx context.Context, n int) error {
	for order := range o.orders(n, nil) {
		for _, timed := range o.withPauses(order) {
			if _, err := o.cleanResult(ctx, n, timed); err != nil {
				return err
			}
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
				lacksDue := slices.ContainsFunc(due, func(k int) bool { return !slices.Contains(order, k) })
				if lacksDue {
					return true
				}
				return yield(order)
			}
			onlyAscending := o.commutes && n > 3 // one order stands for all of its set
			for k := 1; k <= n; k++ {
				descends := len(order) > 0 && k < order[len(order)-1]
				if slices.Contains(order, k) || (onlyAscending && descends) {
					continue
				}
				if !extend(append(slices.Clip(order), k), size) {
					return false
				}
			}
			return true
		}
		for size := len(due); size <= n; size++ {
			if !extend(nil, size) {
				return
			}
		}
	}
}
