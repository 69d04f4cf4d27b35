package spec

import (
	"math"

	"github.com/effectonce/effectonce/model"
)

// setFailedBatches excuses the messages of a batch that failed as a whole because of another message. A consumer may
// answer an error for the batch if one of its messages is in flight. That message itself is still judged.
func setFailedBatches(events []Event) {
	var open [][]*Event                // by worker, the deliveries of its latest call
	unfinished := map[model.Key]bool{} // by message: whether its latest delivery that returned did not finish it
	closeBefore := func(moment int64) {
		for w, batch := range open {
			if len(batch) > 0 && batch[0].Return != 0 && batch[0].Return < moment {
				excuseFailedBatch(batch, unfinished)
				open[w] = nil
			}
		}
	}
	for i := range events {
		e := &events[i]
		if e.Kind != model.Deliver {
			continue
		}
		closeBefore(e.Call)
		for len(open) <= e.Worker {
			open = append(open, nil)
		}
		open[e.Worker] = append(open[e.Worker], e)
	}
	closeBefore(math.MaxInt64)
}

func excuseFailedBatch(batch []*Event, unfinished map[model.Key]bool) {
	inFlight := make([]bool, len(batch))
	for i, e := range batch {
		inFlight[i] = e.Contended || unfinished[e.Key]
	}
	for i, e := range batch {
		failed := e.Answer.Outcome != model.OK
		for k, other := range batch {
			e.Contended = e.Contended || failed && inFlight[k] && k != i && other.Answer.Error == e.Answer.Error
		}
		unfinished[e.Key] = failed || e.Answer.DeliveryResult == model.ResultInFlight
	}
}
