package tell

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/internal/wording"
	"github.com/effectonce/effectonce/model"
)

// foldPolls folds the requests that a delivery repeats with the same reply while other deliveries go on. The fold takes the place of
// the last poll. [foldRetries] handles rounds without other events between them.
func foldPolls(story []messagelog.Step) (folded []messagelog.Step) {
	isFolded := map[int]bool{}
	folds := map[int]messagelog.Step{} // by the index of the last poll
	for _, indexes := range indexesByDelivery(story) {
		var own []messagelog.Step
		for _, i := range indexes {
			own = append(own, story[i])
		}
		for len(own) > 0 {
			length, again := longestRepeat(own)
			end := length * (1 + again)
			last := indexes[end-1]
			hasOthersBetween := slices.ContainsFunc(story[indexes[0]:last], func(e messagelog.Step) bool {
				return e.What != model.TimePasses && messagelog.DeliveryOfEvent(&e) != messagelog.DeliveryOfEvent(&own[0])
			})
			if again > 0 && hasOthersBetween && !slices.ContainsFunc(own[:length], isNoPoll) {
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
		if e.Delivery > 0 && e.What != model.TimePasses {
			id := messagelog.DeliveryOfEvent(e)
			indexes[id] = append(indexes[id], i)
		}
	}
	return indexes
}

func isNoPoll(e messagelog.Step) bool { return !e.IsRequest() || e.IsChange() }

func foldOfPolls(last *messagelog.Step, length, again int) messagelog.Step {
	at := model.DeliveryEvent{At: last.At, Message: last.Message, Delivery: last.Delivery, Worker: last.Worker}
	text := fmt.Sprintf("has polled %d more %s until now, with the same reply", again, wording.Plural(again, "time"))
	return messagelog.Step{DeliveryEvent: at, Folds: length, Text: text}
}
