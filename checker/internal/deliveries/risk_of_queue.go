package deliveries

import (
	"maps"
	"regexp"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file finds the logs in which a queue may have lost a job that it had removed.

// mayDropJob reports whether a worker has removed jobs from these keys, and has then died, lost its network, or met a fault at them.
// The log does not show which jobs one request has taken. If the server has lost data, the report says that instead.
func mayDropJob(l *deliverylog.Log, keys []string) bool {
	if l.Has(deliverylog.ServerLostData) {
		return false
	}
	at := max(lastDropAtFault(l, keys), lastDropWithNetwork(l, keys))
	return at > 0 && !isSkippedAfter(l, at, keys)
}

// lastDropAtFault returns the index of the last crash, shutdown or broken request at which a worker may have dropped a job. It returns
// zero if there is none.
func lastDropAtFault(l *deliverylog.Log, keys []string) (at int) {
	isJob := map[messagelog.DeliveryID]bool{}
	atQueue := map[messagelog.DeliveryID]*messagelog.Step{} // the last step of a job, if that is a request to the keys
	hasTaken := map[int]bool{}                              // by worker
	isEnding := map[messagelog.DeliveryID]bool{}            // its worker shuts down, and its pop may be answered after that
	isQueued := false                                       // some request has written to the keys
	for i := range l.Events {
		e := &messagelog.Step{Event: l.Events[i]}
		id := messagelog.DeliveryID{Message: e.Message, Number: e.Delivery}
		if e.What == deliverylog.NetworkBroken { // the log may have it between a request and its loss
			continue
		}
		last := atQueue[id]
		delete(atQueue, id)
		switch e.What {
		case deliverylog.JobBegins:
			isJob[id] = true
		case deliverylog.Statement:
			if !e.IsRequest() || !e.NamesKey(keys) {
				break
			}
			if !isQueued {
				isQueued = e.IsChange()
			}
			if !isJob[id] {
				break
			}
			atQueue[id] = e
			if e.TakesFrom(keys) {
				hasTaken[e.Worker] = true
				if isEnding[id] {
					at = i
				}
			}
		case deliverylog.LostRequest, deliverylog.LostReply, deliverylog.ServerError:
			if last == nil || messagelog.IsOfProvider(e.Detail) {
				break
			}
			if hasTaken[e.Worker] {
				at = i
			} else if e.What == deliverylog.LostReply && isQueued && last.MayRemove() {
				at = i // the lost reply may have held a job
			}
		case deliverylog.WorkerCrashed, deliverylog.ContextEnded:
			if hasTaken[e.Worker] {
				at = i
			}
			isEnding[id] = e.What == deliverylog.ContextEnded
		}
	}
	return at
}

// cutOffDelivery is the detail of a [deliverylog.NetworkBroken] that spares the jobs of its worker.
const cutOffDelivery = "cut-off"

// lastDropWithNetwork looks for a worker that has taken a job before its network broke, or while it was bad. Such a worker cannot put
// the job back. The log need not show that: it has no request on a refused connection, and it has replies that the network swallowed.
func lastDropWithNetwork(l *deliverylog.Log, keys []string) (at int) {
	isJob := map[messagelog.DeliveryID]bool{}
	isOver := map[messagelog.DeliveryID]bool{}
	hasTaken := map[int]bool{}                  // by worker
	brokenBy := map[int]messagelog.DeliveryID{} // by worker; the network heals when that delivery is over
	for i := range l.Events {
		e := &messagelog.Step{Event: l.Events[i]}
		id := messagelog.DeliveryID{Message: e.Message, Number: e.Delivery}
		switch e.What {
		case deliverylog.JobBegins:
			isJob[id] = true
		case deliverylog.Acknowledged, deliverylog.HandlerError, deliverylog.WorkerCrashed:
			isOver[id] = true
		case deliverylog.Delivered: // a pop that raced with the healing may be logged until the next delivery begins
			maps.DeleteFunc(brokenBy, func(_ int, by messagelog.DeliveryID) bool { return isOver[by] })
		case deliverylog.NetworkBroken:
			if e.Detail == cutOffDelivery {
				break
			}
			if hasTaken[e.Worker] {
				at = i
			}
			if !isJob[id] {
				brokenBy[e.Worker] = id
			}
		case deliverylog.Statement:
			if !isJob[id] || !e.TakesFrom(keys) {
				break
			}
			if _, isBroken := brokenBy[e.Worker]; isBroken {
				at = i
			}
			hasTaken[e.Worker] = true
		}
	}
	return at
}

// isSkippedAfter reports whether the only job of a log has come back after an event, has repeated a request of its own code, and has
// changed nothing. The queue is not to blame then. With several jobs it returns false, because the log does not show which one runs.
func isSkippedAfter(l *deliverylog.Log, event int, keys []string) bool {
	isJob := map[messagelog.DeliveryID]bool{}
	wasSent := map[string]bool{} // by request, until the event
	isBack, repeats := false, false
	for i := range l.Events {
		e := &messagelog.Step{Event: l.Events[i], Fate: l.Events[i].Writes}
		id := messagelog.DeliveryID{Message: e.Message, Number: e.Delivery}
		isOwnRequest := e.IsRequest() && !e.NamesKey(keys)
		switch {
		case e.What == deliverylog.JobBegins:
			isJob[id] = true
		case !isJob[id]:
			continue
		case i <= event && isOwnRequest:
			wasSent[e.Request()] = true
		case i > event && e.TakesFrom(keys):
			isBack = true
		case !isBack:
			continue
		case e.What == deliverylog.EffectApplied, e.What == deliverylog.KeyedEffect, isOwnRequest && e.IsChange():
			return false
		case isOwnRequest && wasSent[e.Request()]:
			repeats = true
		}
	}
	return repeats && countStoredJobs(l, isJob, keys) == 1
}

// countStoredJobs counts the commands with which deliveries add to these keys. If there are none, the jobs reach the keys only later,
// so it counts the additions to any key.
func countStoredJobs(l *deliverylog.Log, isJob map[messagelog.DeliveryID]bool, keys []string) int {
	atKeys, anywhere := 0, 0
	for i := range l.Events {
		e := &messagelog.Step{Event: l.Events[i]}
		if !e.IsRequest() || isJob[messagelog.DeliveryID{Message: e.Message, Number: e.Delivery}] {
			continue
		}
		n := len(storesJob.FindAllString(e.Request(), -1))
		anywhere += n
		if e.NamesKey(keys) {
			atKeys += n
		}
	}
	if atKeys > 0 {
		return atKeys
	}
	return anywhere
}

var storesJob = regexp.MustCompile(`(^|; )([LR]PUSH|[XZ]ADD|EVAL|FCALL)`)

// poppedKeys lists the keys for which the kit may offer [model.QueueLosesJob]: those from which single commands have taken elements.
// A script or a transaction does not count, because it may put the job into a safe place.
func poppedKeys(l *deliverylog.Log) (keys []string) {
	for i := range l.Events {
		e := &messagelog.Step{Event: l.Events[i]}
		if !e.IsRequest() || !e.Removes() || strings.Contains(e.Request(), "; ") {
			continue
		}
		for _, key := range e.Keys() {
			if !strings.Contains(key, "<m") { // a key with the id of a message is not a queue
				keys = wording.AppendNew(keys, key)
			}
		}
	}
	return keys
}
