package checker

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model"
)

// This file finds the logs in which a queue may have lost a job that it had removed.

// mayDropJob reports whether a worker has removed jobs from these keys, and has then died, lost its network, or met a fault at them.
// The log does not show which jobs one request has taken. If the server has lost data, the report says that instead.
func mayDropJob(l *model.DeliveryLog, keys []string) bool {
	if l.Has(model.ServerLostData) {
		return false
	}
	at := max(lastDropAtFault(l, keys), lastDropWithNetwork(l, keys))
	return at > 0 && !isSkippedAfter(l, at, keys)
}

// lastDropAtFault returns the index of the last crash, shutdown or broken request at which a worker may have dropped a job. It returns
// zero if there is none.
func lastDropAtFault(l *model.DeliveryLog, keys []string) (at int) {
	isJob := map[deliveryID]bool{}
	atQueue := map[deliveryID]*ToldEvent{} // the last step of a job, if that is a request to the keys
	hasTaken := map[int]bool{}             // by worker
	isEnding := map[deliveryID]bool{}      // its worker shuts down, and its pop may be answered after that
	isQueued := false                      // some request has written to the keys
	for i := range l.Events {
		e := &ToldEvent{DeliveryEvent: l.Events[i]}
		id := deliveryID{e.Message, e.Delivery}
		if e.What == model.NetworkBroken { // the log may have it between a request and its loss
			continue
		}
		last := atQueue[id]
		delete(atQueue, id)
		switch e.What {
		case model.JobBegins:
			isJob[id] = true
		case model.Statement:
			if !e.isRequest() || !e.namesKey(keys) {
				break
			}
			if !isQueued {
				isQueued = e.isChange()
			}
			if !isJob[id] {
				break
			}
			atQueue[id] = e
			if e.takesFrom(keys) {
				hasTaken[e.Worker] = true
				if isEnding[id] {
					at = i
				}
			}
		case model.LostRequest, model.LostReply, model.ServerError:
			if last == nil || httpRequest.MatchString(e.Detail) || e.Detail == model.ProviderUnavailable {
				break
			}
			if hasTaken[e.Worker] {
				at = i
			} else if e.What == model.LostReply && isQueued && last.mayRemove() {
				at = i // the lost reply may have held a job
			}
		case model.WorkerCrashed, model.ContextEnded:
			if hasTaken[e.Worker] {
				at = i
			}
			isEnding[id] = e.What == model.ContextEnded
		}
	}
	return at
}

// cutOffDelivery is the detail of a [model.NetworkBroken] that spares the jobs of its worker.
const cutOffDelivery = "cut-off"

// lastDropWithNetwork looks for a worker that has taken a job before its network broke, or while it was bad. Such a worker cannot put
// the job back. The log need not show that: it has no request on a refused connection, and it has replies that the network swallowed.
func lastDropWithNetwork(l *model.DeliveryLog, keys []string) (at int) {
	isJob := map[deliveryID]bool{}
	isOver := map[deliveryID]bool{}
	hasTaken := map[int]bool{}       // by worker
	brokenBy := map[int]deliveryID{} // by worker; the network heals when that delivery is over
	for i := range l.Events {
		e := &ToldEvent{DeliveryEvent: l.Events[i]}
		id := deliveryID{e.Message, e.Delivery}
		switch e.What {
		case model.JobBegins:
			isJob[id] = true
		case model.Acknowledged, model.HandlerError, model.WorkerCrashed:
			isOver[id] = true
		case model.Delivered: // a pop that raced with the healing may be logged until the next delivery begins
			maps.DeleteFunc(brokenBy, func(_ int, by deliveryID) bool { return isOver[by] })
		case model.NetworkBroken:
			if e.Detail == cutOffDelivery {
				break
			}
			if hasTaken[e.Worker] {
				at = i
			}
			if !isJob[id] {
				brokenBy[e.Worker] = id
			}
		case model.Statement:
			if !isJob[id] || !e.takesFrom(keys) {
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
func isSkippedAfter(l *model.DeliveryLog, event int, keys []string) bool {
	isJob := map[deliveryID]bool{}
	wasSent := map[string]bool{} // by request, until the event
	isBack, repeats := false, false
	for i := range l.Events {
		e := &ToldEvent{DeliveryEvent: l.Events[i], fate: l.Events[i].Writes}
		id := deliveryID{e.Message, e.Delivery}
		isOwnRequest := e.isRequest() && !e.namesKey(keys)
		switch {
		case e.What == model.JobBegins:
			isJob[id] = true
		case !isJob[id]:
			continue
		case i <= event && isOwnRequest:
			wasSent[e.request()] = true
		case i > event && e.takesFrom(keys):
			isBack = true
		case !isBack:
			continue
		case e.What == model.EffectApplied, e.What == model.KeyedEffect, isOwnRequest && e.isChange():
			return false
		case isOwnRequest && wasSent[e.request()]:
			repeats = true
		}
	}
	return repeats && countStoredJobs(l, isJob, keys) == 1
}

// countStoredJobs counts the commands with which deliveries add to these keys. If there are none, the jobs reach the keys only later,
// so it counts the additions to any key.
func countStoredJobs(l *model.DeliveryLog, isJob map[deliveryID]bool, keys []string) int {
	atKeys, anywhere := 0, 0
	for i := range l.Events {
		e := &ToldEvent{DeliveryEvent: l.Events[i]}
		if !e.isRequest() || isJob[deliveryID{e.Message, e.Delivery}] {
			continue
		}
		n := len(storesJob.FindAllString(e.request(), -1))
		anywhere += n
		if e.namesKey(keys) {
			atKeys += n
		}
	}
	if atKeys > 0 {
		return atKeys
	}
	return anywhere
}

var storesJob = regexp.MustCompile(`(^|; )([LR]PUSH|[XZ]ADD|EVAL|FCALL)`)

func (e *ToldEvent) takesFrom(keys []string) bool {
	if !e.isRequest() || !e.namesKey(keys) {
		return false
	}
	return e.mayRemove() && e.isChange()
}

// removesElements matches a command of Redis that takes elements from a list or a set, and puts them nowhere.
var removesElements = regexp.MustCompile(`(^|; )(B?[LR]POP|B?[LZ]MPOP|SPOP|B?ZPOP(MIN|MAX)|[LSZ]REM) `)

func (e *ToldEvent) removes() bool { return removesElements.MatchString(e.request()) }

// mayRemoveElements matches the commands that take jobs at the keys of a queue, and have other uses elsewhere. The log does not show
// the commands of a script.
var mayRemoveElements = regexp.MustCompile(`(^|; )(EVAL\w*|FCALL|LTRIM|ZREMRANGEBY\w+|DEL|UNLINK|XDEL|XREADGROUP [^;]*NOACK) `)

func (e *ToldEvent) mayRemove() bool {
	return e.removes() || mayRemoveElements.MatchString(e.request())
}

// keys returns the words of Redis commands that are neither a command nor a value.
func (e *ToldEvent) keys() (keys []string) {
	isMaskedValue := func(word string) bool { return word == "?" }
	for command := range strings.SplitSeq(e.request(), "; ") {
		_, words := redisCommand(command)
		keys = append(keys, slices.DeleteFunc(words, isMaskedValue)...)
	}
	return keys
}

func (e *ToldEvent) namesKey(patterns []string) bool {
	return !e.isSQL() && slices.ContainsFunc(e.keys(), func(key string) bool {
		return slices.ContainsFunc(patterns, func(pattern string) bool { return matchesKey(pattern, key) })
	})
}

// matchesKey reports whether a key matches a pattern in which a star stands for any text.
func matchesKey(pattern, key string) bool {
	head, tail, hasStar := strings.Cut(pattern, "*")
	rest, hasHead := strings.CutPrefix(key, head)
	if !hasStar || !hasHead {
		return pattern == key
	}
	for i := 0; i <= len(rest); i++ {
		if matchesKey(tail, rest[i:]) {
			return true
		}
	}
	return false
}

// poppedKeys lists the keys for which the kit may offer [model.QueueLosesJob]: those from which single commands have taken elements.
// A script or a transaction does not count, because it may put the job into a safe place.
func poppedKeys(l *model.DeliveryLog) (keys []string) {
	for i := range l.Events {
		e := &ToldEvent{DeliveryEvent: l.Events[i]}
		if !e.isRequest() || !e.removes() || strings.Contains(e.request(), "; ") {
			continue
		}
		for _, key := range e.keys() {
			if !strings.Contains(key, "<m") { // a key with the id of a message is not a queue
				keys = appendNew(keys, key)
			}
		}
	}
	return keys
}
