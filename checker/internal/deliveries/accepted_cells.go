package deliveries

import (
	"cmp"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file says which findings of a handler an accepted cell excuses. [model.Harm.After] has the rules.

// harm is empty for a finding that no cell covers, such as a handler that hangs.
func (f *Violation) harm() model.Harm {
	switch f.Invariant {
	case model.AtMostOneEffect:
		return model.Doubled
	case model.NoLostEffect:
		return model.Lost
	case model.EveryMessageEnds:
		return model.Stuck
	}
	return ""
}

// cell has the causes of an accepted risk.
type cell struct {
	causes []model.Cause
	met    causesOf
}

func (c cell) isMetBy(m *messagelog.Message, d *messagelog.Delivery) bool {
	return c.met(m, d).Include(c.causes...)
}

// excuseByCells returns the cells that excuse a finding or some of its repeats, and marks the message.
func (j *riskJudge) excuseByCells(f *Violation, met causesOf) []model.Risk {
	m := f.Of
	lostRows := m.Facts.Details[deliverylog.ServerLostData] != "" // no cell covers a database that forgets
	if !m.IsOfHandler() || lostRows {
		return nil
	}
	var needed []model.Risk
	for _, risk := range j.risks {
		harm, causes := risk.Cell()
		c := cell{causes, met}
		switch {
		case harm == "" || harm != f.harm():
		case harm == model.Doubled:
			if j.acceptRepeats(m, c) {
				needed = append(needed, risk)
			}
		case harm == model.Lost && j.explainsLoss(m, c):
			m.MayBeLost = true
			return []model.Risk{risk}
		case f.Kind == RefusedDuplicate: // its effect has happened twice, too, which a cell of Stuck does not cover
		case harm == model.Stuck && j.hasLeftTrace(m, c, nil):
			m.MayBeStuck = true
			return []model.Risk{risk}
		}
	}
	return needed
}

// acceptRepeats marks each pair of effects that the causes explain, and reports whether there was one. A test with watches
// cannot accept such a cell, because its data does not show which delivery has repeated.
func (j *riskJudge) acceptRepeats(m *messagelog.Message, c cell) (hasAccepted bool) {
	if m.Result != nil {
		return false
	}
	for _, r := range m.WrongPairs(j.log.Lease) {
		if j.explainsRepeat(m, r, c) {
			m.AcceptedPairs = append(m.AcceptedPairs, r)
			hasAccepted = true
		}
	}
	return hasAccepted
}

func (j *riskJudge) explainsRepeat(m *messagelog.Message, r messagelog.Repeat, c cell) bool {
	first, second := m.Deliveries[r.First.Of], m.Deliveries[r.Second.Of]
	hasMet := func(d *messagelog.Delivery) bool { return c.isMetBy(m, d) }
	switch {
	case first == second:
		return false
	case hasMet(first), hasMet(second):
		return true
	case slices.Equal(c.causes, []model.Cause{model.CrashedWorker}) && j.crashMayHaveErasedRecord(m, r):
		return true
	case m.IsWrongOnlyAfterAck(r, j.log.Lease): // a delivery that fails open acknowledges the message without a record
		isCleanAck := func(d *messagelog.Delivery) bool { return d.Acknowledged && d.Returned <= second.Begun && !hasMet(d) }
		return !slices.ContainsFunc(m.InOrder(), isCleanAck)
	}
	traces := m.Traces()
	a, b := messagelog.TraceOf(traces, first), messagelog.TraceOf(traces, second)
	return slices.ContainsFunc(traces, func(late messagelog.Trace) bool {
		end := messagelog.Never
		if slices.Contains(c.causes, model.ExpiredLease) {
			end = leaseEnd(late, j.log.Lease)
		} else if slices.Contains(c.causes, model.StoreError) {
			end = unseenReleaseAt(late)
		}
		hasFailedOpen := slices.Contains(c.causes, model.StoreError) && releasesAfterFailingOpen(late, min(a.Begun, b.Begun), r.Second.At)
		return hasMet(late.Delivery) && (hasFailedOpen || causesRepeat(late, end, r, a, b))
	})
}

// releasesAfterFailingOpen reports whether a delivery has gone on to its work after an error of the store, and has deleted a record in
// [from, until) because that work failed. It cannot know whether the record is its own.
func releasesAfterFailingOpen(t messagelog.Trace, from, until time.Duration) bool {
	failure, hasFailed := t.Last(deliverylog.EffectFails)
	isEarlierError := func(e deliverylog.Event) bool {
		return e.At <= failure.At && slices.Contains([]deliverylog.Step{deliverylog.ServerError, deliverylog.LostRequest, deliverylog.LostReply}, e.What)
	}
	isRelease := func(e messagelog.Step) bool { return e.IsDeletion() }
	return hasFailed && slices.ContainsFunc(t.Events, isEarlierError) && slices.ContainsFunc(t.Changes(max(from, failure.At), until), isRelease)
}

// crashMayHaveErasedRecord is for records in the memory of a process. They end with it, whichever message it was handling.
func (j *riskJudge) crashMayHaveErasedRecord(m *messagelog.Message, r messagelog.Repeat) bool {
	second := messagelog.TraceOf(m.Traces(), m.Deliveries[r.Second.Of])
	isBetween := func(crash time.Duration) bool { return r.First.At <= crash && crash <= second.Begun }
	return !asksStoreBefore(second, r.Second) && slices.ContainsFunc(m.Facts.Crashes(), isBetween)
}

func asksStoreBefore(t messagelog.Trace, effect messagelog.Effect) bool {
	requests := slices.DeleteFunc(t.Requests(), func(e messagelog.Step) bool { return e.ControlsTransaction() || e.At > effect.At })
	if effect.Transaction { // the effect is a request, too; if the handler has sent it itself, the log does not say which one
		return len(requests) != 1
	}
	return len(requests) > 0
}

func (j *riskJudge) explainsLoss(blamed *messagelog.Message, c cell) bool {
	if blamed.Aside {
		return false
	}
	if blamed.Result == nil {
		acknowledged, _ := acknowledgedTooEarly(blamed)
		return j.hasLeftTrace(blamed, c, acknowledged)
	}
	// One message carries the wrong result of all, so each of them may be the lost one.
	return slices.ContainsFunc(j.messages, func(m *messagelog.Message) bool { return j.hasLeftTrace(m, c, firstAcknowledged(m)) })
}

func firstAcknowledged(m *messagelog.Message) (first *messagelog.Delivery) {
	for _, d := range m.InOrder() {
		if d.Acknowledged && (first == nil || d.Returned < first.Returned) {
			first = d
		}
	}
	return first
}

// hasLeftTrace reports whether one delivery has met all causes, and may have left something in the store before a delivery was
// acknowledged. acknowledged is nil if any time counts.
func (j *riskJudge) hasLeftTrace(m *messagelog.Message, c cell, acknowledged *messagelog.Delivery) bool {
	traces := m.Traces()
	return slices.ContainsFunc(traces, func(t messagelog.Trace) bool {
		if !c.isMetBy(m, t.Delivery) {
			return false
		}
		if acknowledged == nil || t.IsJob { // a job begins after its acknowledgement
			return mayHaveWritten(t, nil) || metRecordInMemory(traces[len(traces)-1], t)
		}
		return mayHaveWritten(t, acknowledged) || metRecordInMemory(messagelog.TraceOf(traces, acknowledged), t)
	})
}

// metRecordInMemory reports whether a delivery has ended without a request, so that the writer's record may be in memory. If both
// are the same delivery, it may also have failed to connect.
func metRecordInMemory(reader, writer messagelog.Trace) bool {
	failedToConnect := reader.Delivery == writer.Delivery && reader.MayHaveFailedToConnect()
	return reader.Requests() == nil && writer.Begun <= reader.Returned && !failedToConnect
}

// mayHaveWritten asks for a write before an acknowledgement, unless that is nil.
func mayHaveWritten(t messagelog.Trace, acknowledged *messagelog.Delivery) bool {
	return slices.ContainsFunc(t.Requests(), func(e messagelog.Step) bool {
		switch {
		case !e.MayWrite() || neverArrived(t, e):
			return false
		case acknowledged == nil:
			return e.Fate != deliverylog.RolledBack
		case e.At > acknowledged.Returned:
			return false
		case t.Delivery == acknowledged && e.HasFailed(): // it has taken that error for a duplicate, whatever else its pipeline wrote
			return false
		case t.Delivery == acknowledged && t.Has(deliverylog.CheckFailed) && e.IsAnswered(): // the same, whatever it has counted or logged
			return false
		}
		return e.Fate != deliverylog.RolledBack || t.Overlaps(acknowledged) // the write's lock may have turned the other one away
	})
}

func neverArrived(t messagelog.Trace, request messagelog.Step) bool {
	return !request.IsAnswered() && slices.ContainsFunc(t.Events, func(fault deliverylog.Event) bool {
		return fault.What == deliverylog.LostRequest && t.StepHitBy(fault).Event == request.Event
	})
}

// KnownCell is [KnownRisk] for cells. It looks for the narrowest one that excuses the violation of a log.
func KnownCell(l *deliverylog.Log) (checker.Finding, model.Risk) {
	accepted := messagelog.AcceptedIn(l)
	before := judgeDeliveries(l, accepted, silent{})
	if before.Verdict != checker.Violated {
		return checker.Finding{}, ""
	}
	reason := before.Reasons[0]
	harm := (&Violation{Invariant: reason.Invariant}).harm()
	if harm == "" {
		return checker.Finding{}, ""
	}
	isSame := func(other checker.Reason) bool {
		return other.Invariant == reason.Invariant && other.MessageID == reason.MessageID
	}
	met := messagelog.CausesIn(l)
	candidates := cellsWithin(met)
	if len(met) == 0 { // the cells of slow work
		candidates = [][]model.Cause{{model.FailedWork}, {model.Shutdown}}
	}
	for _, causes := range candidates {
		cell := harm.After(causes...)
		after := judgeDeliveries(l, append(slices.Clip(accepted), cell), silent{})
		if !slices.ContainsFunc(after.Reasons, isSame) {
			return checker.Finding{Lines: []string{wording.LineToAccept(cell)}}, cell
		}
	}
	return checker.Finding{}, ""
}

// cellsWithin lists the subsets of some causes that a test can accept, the largest first. An expired lease matters only if another
// worker comes meanwhile, so a race would add nothing to it.
func cellsWithin(causes []model.Cause) [][]model.Cause {
	subsets := [][]model.Cause{nil}
	for _, cause := range causes {
		for _, subset := range subsets {
			subsets = append(subsets, append(slices.Clip(subset), cause))
		}
	}
	subsets = slices.DeleteFunc(subsets, func(subset []model.Cause) bool {
		hasNeedlessRace := slices.Contains(subset, model.Race) && (len(subset) == 1 || slices.Contains(subset, model.ExpiredLease))
		return len(subset) == 0 || hasNeedlessRace
	})
	slices.SortStableFunc(subsets, func(a, b []model.Cause) int { return cmp.Compare(len(b), len(a)) })
	return subsets
}
