package deliveries

import (
	"cmp"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file says which repeats [model.CrashRepeatsEffect] excuses.

// mayLackInbox reports whether the kit offers that risk: the code is a webhook or a wrapper around work in a transaction.
// Other handlers can usually have an inbox.
func mayLackInbox(l *deliverylog.Log) bool {
	if l.Has(deliverylog.OfMiddleware) { // its judge already excuses a failed save
		return false
	}
	wrapsTransaction := l.Has(deliverylog.WrapperReturned) && l.Has(deliverylog.CommittedEffect)
	return wrapsTransaction || slices.ContainsFunc(l.Events, func(e deliverylog.Event) bool { return e.Status > 0 })
}

// risksOfUnsavedEffects returns the accepted risks that excuse all repeats of a message, or nil.
func (j *riskJudge) risksOfUnsavedEffects(blamed *messagelog.Message) (needed []model.Risk) {
	acceptsCrash := slices.Contains(j.risks, model.CrashRepeatsEffect)
	acceptsShutdown := slices.Contains(j.risks, stoppedSave()) && blamed.Result != nil
	if !acceptsCrash && !acceptsShutdown {
		return nil
	}
	suspects := []*messagelog.Message{blamed}
	if blamed.HasSurplus() { // one message carries the surplus of all
		suspects = j.messages
	}
	for _, m := range suspects {
		traces := m.Traces()
		repeats, _ := m.Repeats(j.log.Lease)
		if blamed.HasSurplus() {
			repeats = append(repeats, repeatedWrites(traces)...)
		}
		for _, r := range repeats {
			a := messagelog.TraceOf(traces, m.Deliveries[r.First.Of])
			b := messagelog.TraceOf(traces, m.Deliveries[r.Second.Of])
			couldBeAtomic := r.IsInTransaction() && !slices.ContainsFunc(a.Requests(), isOfRedis)
			switch {
			case couldBeAtomic, r.IsPreventableByKey():
				return nil
			case acceptsShutdown && followsStoppedSave(r, a, b):
				needed = append(needed, stoppedSave())
			case a.IsJob, b.IsJob:
				return nil
			case acceptsCrash && followsUnsavedEffect(r, a, b):
				needed = append(needed, model.CrashRepeatsEffect)
			case acceptsCrash && slices.Contains(j.risks, model.LateWorker) && followsStall(m, r, traces, j.log.Lease):
				needed = append(needed, model.CrashRepeatsEffect, model.LateWorker)
			default:
				return nil
			}
		}
	}
	slices.Sort(needed)
	return slices.Compact(needed)
}

// stoppedSave is the one cell of a repeat that a test with watches can accept. The requests show which delivery it is about.
func stoppedSave() model.Risk { return model.Doubled.After(model.Shutdown) }

// followsStoppedSave reports whether the context of the first delivery ended before it had saved its record.
func followsStoppedSave(r messagelog.Repeat, a, b messagelog.Trace) bool {
	ended, hasEnded := a.Last(deliverylog.ContextEnded)
	savedAt := recordSavedAt(a, r.First.At, writesOfRecord(b, r.Second.At))
	return a.Delivery != b.Delivery && hasEnded && ended.At <= min(savedAt, r.Second.At)
}

func isOfRedis(request messagelog.Step) bool { return !request.IsSQL() }

// repeatedWrites pairs each effect in the watched data with each later one. The first SQL write of a delivery stands for its
// effect, and so does a write that it sends again after a lost reply.
func repeatedWrites(traces []messagelog.Trace) (repeats []messagelog.Repeat) {
	var effects []messagelog.Effect
	logs := writesOfDuplicates(traces)
	for _, t := range traces {
		writes := without(sqlWrites(t), logs)
		for i, write := range writes {
			isRetry := slices.ContainsFunc(writes[:i], write.HasSameRequest) && lostSQLReply(t, writes[i-1].At, write.At)
			if i == 0 || isRetry {
				effects = append(effects, messagelog.Effect{At: write.At, Of: write.Delivery, Transaction: true})
			}
		}
	}
	slices.SortFunc(effects, func(a, b messagelog.Effect) int { return cmp.Compare(a.At, b.At) })
	for i, first := range effects {
		for _, second := range effects[i+1:] {
			repeats = append(repeats, messagelog.Repeat{First: first, Second: second})
		}
	}
	return repeats
}

// sqlWrites leaves out what comes before the dedup check. It has a write whose connection was cut, because the server may have kept it.
func sqlWrites(t messagelog.Trace) []messagelog.Step {
	requests := t.Requests()
	check := slices.IndexFunc(requests, isOfRedis)
	if check < 0 {
		return nil
	}
	return slices.DeleteFunc(requests[check:], func(e messagelog.Step) bool {
		mayBeKept := !e.IsAnswered() && e.Transaction == 0 && e.MayWrite() && !neverArrived(t, e)
		return isOfRedis(e) || (!e.IsChange() && !mayBeKept)
	})
}

func without(writes, others []messagelog.Step) []messagelog.Step {
	return slices.DeleteFunc(writes, func(write messagelog.Step) bool { return slices.ContainsFunc(others, write.HasSameRequest) })
}

// writesOfDuplicates returns what a delivery writes even if it skips the work, such as a log of requests. Such a delivery has met no
// fault, and has left out a write that two others have made.
func writesOfDuplicates(traces []messagelog.Trace) (logs []messagelog.Step) {
	for _, t := range traces {
		own := sqlWrites(t)
		workers := slices.DeleteFunc(slices.Clone(traces), func(other messagelog.Trace) bool { return len(without(sqlWrites(other), own)) == 0 })
		metFault := slices.ContainsFunc(t.Events, func(e deliverylog.Event) bool { return e.What.IsFault() })
		if len(workers) > 1 && !metFault {
			logs = append(logs, own...)
		}
	}
	return logs
}

func lostSQLReply(t messagelog.Trace, from, to time.Duration) bool {
	return slices.ContainsFunc(t.Events, func(e deliverylog.Event) bool {
		isBetween := from <= e.At && e.At <= to
		return e.What == deliverylog.LostReply && isBetween && !isOfRedis(t.StepHitBy(e))
	})
}

// followsUnsavedEffect gets the deliveries of the two effects. The request of a dead worker may arrive after that of its successor.
func followsUnsavedEffect(r messagelog.Repeat, a, b messagelog.Trace) bool {
	if a.Delivery == b.Delivery {
		return r.IsInTransaction() && lostSQLReply(a, r.First.At, r.Second.At)
	}
	if crash, hasCrashed := b.Last(deliverylog.WorkerCrashed); hasCrashed && crash.At <= r.First.At {
		return true
	}
	savedAt := recordSavedAt(a, r.First.At, writesOfRecord(b, r.Second.At))
	until := min(savedAt, r.Second.At)
	return a.CutOff <= until || slices.ContainsFunc(a.Events, func(e deliverylog.Event) bool {
		switch e.What {
		case deliverylog.WorkerCrashed: // the effect's request may have been on its way
			return e.At <= until
		case deliverylog.ContextEnded: // a provider's call that it has cut off is a lost reply in the log
			hit := a.StepHitBy(e)
			return e.At <= until && r.IsInTransaction() && hit.IsSQL()
		case deliverylog.LostRequest, deliverylog.LostReply, deliverylog.LostLastReply, deliverylog.ServerError, deliverylog.EffectFails, deliverylog.EffectPanics:
			sentAt := cmp.Or(a.StepHitBy(e).At, e.At)
			return r.First.At <= e.At && sentAt <= until
		}
		return false
	})
}

// writesOfRecord returns the writes after the effect to what the delivery had looked at before it, apart from an unlock.
func writesOfRecord(t messagelog.Trace, effectAt time.Duration) []messagelog.Step {
	return slices.DeleteFunc(t.Changes(effectAt+1, messagelog.Never), func(write messagelog.Step) bool {
		wasChecked := slices.ContainsFunc(t.Requests(), func(e messagelog.Step) bool { return e.At < effectAt && e.Touches(write) })
		return !wasChecked || t.Unlocks(&write)
	})
}

// recordSavedAt returns when a delivery had made all writes of a record, or never.
func recordSavedAt(t messagelog.Trace, effectAt time.Duration, record []messagelog.Step) time.Duration {
	for _, write := range t.Changes(effectAt+1, messagelog.Never) {
		if len(record) == 0 || !write.HasSameRequest(record[0]) {
			continue
		}
		record = record[1:]
		if len(record) == 0 {
			return write.At
		}
	}
	return messagelog.Never
}

// followsStall reports whether a lease had ended under one of the two deliveries, or a late worker had freed its claim.
func followsStall(m *messagelog.Message, r messagelog.Repeat, traces []messagelog.Trace, lease time.Duration) bool {
	a := messagelog.TraceOf(traces, m.Deliveries[r.First.Of])
	b := messagelog.TraceOf(traces, m.Deliveries[r.Second.Of])
	if a.Delivery == b.Delivery {
		return false
	}
	return m.LostClaim(a.Delivery, r.Second.At, lease) || m.LostClaim(b.Delivery, r.First.At, lease) ||
		slices.ContainsFunc(traces, func(late messagelog.Trace) bool { return causesRepeat(late, claimEnd(late, lease), r, a, b) })
}
