package advise

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file says why a stored job never had its effect.

// HintOfDeadLetters is for a job that has met an error and has survived it. It ends with a space, unless it is empty.
func HintOfDeadLetters(m *messagelog.Message) string {
	for _, t := range tracesOf(m) {
		_, failed := t.failure()
		survivedError := failed && !t.Has(deliverylog.WorkerCrashed)
		if t.IsJob && survivedError && !slices.ContainsFunc(t.Requests(), isPop) {
			return `If a job may end in a state such as "failed", name that state with DeadLetters. `
		}
	}
	return ""
}

func isPop(e messagelog.Step) bool { return e.Removes() }

// adviseOnOwnMark is for a job that has met what an earlier try had written for its message, and has not tried again.
func adviseOnOwnMark(traces []trace) Advice {
	var marks, refusals []messagelog.Step
	for _, t := range traces {
		for _, e := range t.Requests() {
			isMark := strings.HasPrefix(e.Verb(), "SET") && strings.Contains(e.Request(), "<m")
			if !t.IsJob || !isMark {
				continue
			}
			switch {
			case e.IsChange():
				marks = append(marks, e)
			case slices.ContainsFunc(marks, e.HasSameRequest):
				refusals = append(refusals, e)
			}
		}
	}
	if len(refusals) != 1 {
		return Advice{}
	}
	return Shows("The job ran again, and %s met what an earlier try had left.", refusals[0].QuotedRequest()).So(remedyMarked).withSafeClaim().At(refusals[0])
}

// adviseOnQueueKeys is for a test that accepts [model.QueueLosesJob], and whose job was lost at a request to other keys.
func adviseOnQueueKeys(l *deliverylog.Log, traces []trace) Advice {
	var named []string
	for _, risk := range messagelog.AcceptedIn(l) {
		_, keys := risk.Split()
		named = append(named, keys...)
	}
	if named == nil {
		return Advice{}
	}
	for _, t := range traces {
		fault, failed := t.failure()
		if !t.IsJob || !failed || fault.What == deliverylog.EffectFails {
			continue
		}
		sent := t.Where(func(e *messagelog.Step) bool { return e.IsRequest() && e.At <= fault.At })
		if sent == nil {
			continue
		}
		hit := sent[len(sent)-1]
		if !hit.IsSQL() && !hit.NamesKey(named) {
			return Shows("The fault hit %s. If the queue's library sends that request, add its keys to QueueLosesJob.", hit.QuotedRequest())
		}
	}
	return Advice{}
}

// adviseOnLostJob names the write that left a failed job in a state from which no worker took it again.
func adviseOnLostJob(traces []trace) Advice {
	jobs := slices.DeleteFunc(slices.Clone(traces), func(t trace) bool { return !t.IsJob || !t.changedData() })
	if len(jobs) == 0 {
		return Advice{}
	}
	job := jobs[len(jobs)-1]
	failedAt := job.failedAt()
	if failedAt == messagelog.Never {
		return Advice{}
	}
	var stored []messagelog.Step // by the handler, so they name the queue
	for _, t := range traces {
		if !t.IsJob {
			stored = append(stored, t.Changes(0, messagelog.Never)...)
		}
	}
	atQueue := job.Where(func(e *messagelog.Step) bool { return e.IsChange() && e.TouchesAny(stored) })
	if atQueue == nil {
		return Advice{}
	}
	write := messagelog.Last(atQueue)
	if write.At >= failedAt {
		return Shows("After its error, the job sent %s, and no worker took it again.", write.QuotedRequest()).At(write)
	}
	return Shows("The job had sent %s when it failed, and no worker took it again.", write.QuotedRequest()).At(write)
}

// afterCrashOfJob adds the remedy if the worker of the last job has died. Without a write to blame, it names that job's last request.
func (a Advice) afterCrashOfJob(traces []trace) Advice {
	jobs := slices.DeleteFunc(slices.Clone(traces), func(t trace) bool { return !t.IsJob })
	job := jobs[len(jobs)-1]
	crash, hasCrashed := job.Last(deliverylog.WorkerCrashed)
	requests := job.Requests()
	if !hasCrashed || crash.Detail == deliverylog.EndOfTest || requests == nil {
		return a
	}
	if a.Facts == "" {
		request := messagelog.Last(requests)
		a = Shows("The job's worker died after %s, and no worker took the job again.", request.QuotedRequest()).At(request)
	}
	readsStream := slices.ContainsFunc(requests, func(e messagelog.Step) bool { return e.Verb() == "XREADGROUP" })
	if readsStream {
		return a.So("Acknowledge an entry only after its effect, and let each worker claim the pending entries of dead ones, as XAUTOCLAIM does.")
	}
	return a.So("Keep a job stored until its effect is done, and let another worker take it after a lease.")
}

// dropOfPendingEntries finds an XGROUP DELCONSUMER that has thrown entries of a stream away. Its reply counts them.
func dropOfPendingEntries(l *deliverylog.Log) messagelog.Step {
	return first(slices.DeleteFunc(messagelog.Steps(l), func(e messagelog.Step) bool {
		return !e.IsRequest() || !e.HasWord("DELCONSUMER") || e.FoundNothing()
	}))
}
