package tell

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// foldPolls shortens the story of a delivery that waits: it repeats the same reads with the same replies, while other deliveries go on.
// The first round of those reads stays, and one line replaces all later rounds. If no other event lies between the rounds,
// [foldRetries] shortens them instead.
func foldPolls(story []messagelog.Step) (folded []messagelog.Step) {
	isFolded := map[int]bool{}
	folds := map[int]messagelog.Step{} // by the index of the last poll
	for _, indexes := range indexesByDelivery(story) {
		var own []messagelog.Step
		for _, i := range indexes {
			own = append(own, story[i])
		}
		for len(own) > 0 {
			length, again := longestRepeat(own) // 1 and 0 if nothing repeats
			end := length * (1 + again)
			last := indexes[end-1]
			hasOthersBetween := slices.ContainsFunc(story[indexes[0]:last], func(e messagelog.Step) bool {
				return e.What != deliverylog.TimePasses && messagelog.DeliveryOfEvent(&e) != messagelog.DeliveryOfEvent(&own[0])
			})
			onlyReads := !slices.ContainsFunc(own[:length], isWork)
			if again > 0 && hasOthersBetween && onlyReads {
				for _, i := range indexes[length:end] {
					isFolded[i] = true
				}
				folds[last] = foldOfPolls(&story[last], length, again)
			}
			own, indexes = own[end:], indexes[end:]
		}
	}
	for i, e := range story {
		if fold, isLast := folds[i]; isLast {
			folded = append(folded, fold)
		} else if !isFolded[i] {
			folded = append(folded, e)
		}
	}
	return folded
}

// indexesByDelivery returns where each delivery's events are in the story. It leaves out the pauses.
func indexesByDelivery(story []messagelog.Step) map[messagelog.DeliveryID][]int {
	indexes := map[messagelog.DeliveryID][]int{}
	for i := range story {
		e := &story[i]
		if e.Delivery > 0 && e.What != deliverylog.TimePasses {
			id := messagelog.DeliveryOfEvent(e)
			indexes[id] = append(indexes[id], i)
		}
	}
	return indexes
}

// isWork reports whether a step is anything but a read.
func isWork(e messagelog.Step) bool { return !e.IsRequest() || e.IsChange() }

// foldOfPolls returns the line for further rounds. Each has length steps.
func foldOfPolls(last *messagelog.Step, length, again int) messagelog.Step {
	at := deliverylog.Event{At: last.At, Message: last.Message, Delivery: last.Delivery, Worker: last.Worker}
	text := fmt.Sprintf("has polled %d more %s until now, with the same reply", again, wording.Plural(again, "time"))
	return messagelog.Step{Event: at, Folds: length, Text: text}
}
