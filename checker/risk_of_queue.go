package checker

import (
	"cmp"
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

// lastDropAtFault returns the index of an event; zero: there is none.
func lastDropAtFault(l *model.DeliveryLog, keys []string) (at int) {
	isJob := map[deliveryID]bool{}
	atQueue := map[deliveryID]*ToldEvent{} // the last step of a job, if that is a request to the keys
	hasTaken := map[int]bool{}             // by worker
	isEnding := map[deliveryID]bool{}      // its worker shuts down, and its pop may be answered after that
	isQueued := false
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
			isQueued = isQueued || e.isChange()
			if isJob[id] {
				atQueue[id] = e
				takes := e.takesFrom(keys)
				if takes && isEnding[id] {
					at = i
				}
				hasTaken[e.Worker] = hasTaken[e.Worker] || takes
			}
		case model.LostRequest, model.LostReply, model.ServerError:
			if last == nil || httpRequest.MatchString(e.Detail) || e.Detail == model.ProviderUnavailable {
				break
			}
			if hasTaken[e.Worker] || e.What == model.LostReply && isQueued && last.mayRemove() {
				at = i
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
	isJob, isOver := map[deliveryID]bool{}, map[deliveryID]bool{}
	hasTaken := map[int]bool{}       // by worker
	brokenBy := map[int]deliveryID{} // by worker; the network heals when that delivery is over
	for i := range l.Events {
		e := &ToldEvent{DeliveryEvent: l.Events[i]}
		switch id := (deliveryID{e.Message, e.Delivery}); e.What {
		case model.JobBegins:
			isJob[id] = true
		case model.Acknowledged, model.HandlerError, model.WorkerCrashed:
			isOver[id] = true
		case model.Delivered: // until then, the log may get a pop that has raced with the healing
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
// changed nothing. Its queue has then done its part. Of several jobs, the log does not show which one runs.
func isSkippedAfter(l *model.DeliveryLog, event int, keys []string) bool {
	isJob, wasSent := map[deliveryID]bool{}, map[string]bool{}
	isBack, repeats := false, false
	for i := range l.Events {
		e := &ToldEvent{DeliveryEvent: l.Events[i], fate: l.Events[i].Writes}
		id := deliveryID{e.Message, e.Delivery}
		isOwnRequest := e.isRequest() && !e.namesKey(keys)
		switch {
		case e.What == model.JobBegins:
			isJob[id] = true
		case !isJob[id]:
		case i <= event && isOwnRequest:
			wasSent[e.request()] = true
		case i > event && e.takesFrom(keys):
			isBack = true
		case !isBack:
		case e.What == model.EffectApplied, e.What == model.KeyedEffect, isOwnRequest && e.isChange():
			return false
		case isOwnRequest:
			repeats = repeats || wasSent[e.request()]
		}
	}
	return repeats && countStoredJobs(l, isJob, keys) == 1
}

// countStoredJobs counts the commands of deliveries that add to these keys, or to any if the jobs come to the keys only later.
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
	return cmp.Or(atKeys, anywhere)
}

var storesJob = regexp.MustCompile(`(^|; )([LR]PUSH|[XZ]ADD|EVAL|FCALL)`)

func (e *ToldEvent) takesFrom(keys []string) bool {
	return e.isRequest() && e.namesKey(keys) && e.mayRemove() && e.isChange()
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
func (e *ToldEvent) keys() (all []string) {
	for command := range strings.SplitSeq(e.request(), "; ") {
		_, arguments, _ := strings.Cut(command, " ")
		all = append(all, slices.DeleteFunc(strings.Fields(arguments), func(word string) bool { return word == "?" })...)
	}
	return all
}

func (e *ToldEvent) namesKey(patterns []string) bool {
	return !e.isSQL() && slices.ContainsFunc(e.keys(), func(key string) bool {
		return slices.ContainsFunc(patterns, func(pattern string) bool { return matchesKey(pattern, key) })
	})
}

// matchesKey takes a star for any text.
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

// poppedKeys lists the keys from which single commands have taken elements. A key with the id of a message is no queue. A script or a
// transaction may put the job into a safe place, so it is offered no risk.
func poppedKeys(l *model.DeliveryLog) (all []string) {
	for i := range l.Events {
		e := &ToldEvent{DeliveryEvent: l.Events[i]}
		if !e.isRequest() || !e.removes() || strings.Contains(e.request(), "; ") {
			continue
		}
		for _, key := range e.keys() {
			if !strings.Contains(key, "<m") {
				all = appendNew(all, key)
			}
		}
	}
	return all
}
