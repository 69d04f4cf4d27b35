package deliveries

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file says which violations of a handler, a job or a loop an accepted risk excuses.

// riskJudge decides which findings of one log the accepted risks excuse.
type riskJudge struct {
	log       *deliverylog.Log
	messages  []*messagelog.Message
	risks     []model.Risk
	dropsJobs map[model.Risk]bool
}

// causesOf returns the causes whose cells can excuse what a delivery has done.
type causesOf func(*messagelog.Message, *messagelog.Delivery) messagelog.Causes

func causesWithTimeouts(m *messagelog.Message, d *messagelog.Delivery) messagelog.Causes {
	return slices.Concat(m.CausesOf(d), m.CausesLikeTimeoutOf(d))
}

func newRiskJudge(l *deliverylog.Log, messages []*messagelog.Message, risks []model.Risk) *riskJudge {
	j := &riskJudge{l, messages, risks, map[model.Risk]bool{}}
	for _, risk := range risks {
		_, keys := risk.Split()
		j.dropsJobs[risk] = keys != nil && mayDropJob(l, keys)
	}
	return j
}

// excuse returns the risks that together excuse a finding, or nil. It marks the message, which then passes that guarantee.
// A named risk is narrower than a cell, so it comes first. A cell that only resembles a timeout comes last.
func (j *riskJudge) excuse(f *Violation) []model.Risk {
	if needed := j.excuseByNamedRisks(f); needed != nil {
		return needed
	}
	if needed := j.excuseByCells(f, (*messagelog.Message).CausesOf); needed != nil {
		return needed
	}
	return j.excuseByCells(f, causesWithTimeouts)
}

func (j *riskJudge) excuseByNamedRisks(f *Violation) []model.Risk {
	m := f.Of
	isOpenRepeat := f.Invariant == model.AtMostOneEffect && !m.RepeatIsExcused
	isOpenLoss := f.wrong == verdictLost && !m.MayBeLost && !m.Aside
	for _, risk := range j.risks {
		switch {
		case risk == model.LateWorker && isOpenRepeat && repeatsFollowLateWorker(m, j.log):
			m.RepeatIsExcused = true
			return []model.Risk{risk}
		case j.dropsJobs[risk] && isOpenLoss:
			m.MayBeLost = true
			return []model.Risk{risk}
		}
	}
	if !isOpenRepeat {
		return nil
	}
	needed := j.risksOfUnsavedEffects(m)
	m.RepeatIsExcused = needed != nil
	return needed
}

// repeatsFollowLateWorker reports whether a late worker explains each wrong repeat. A repeat in the user's database has no such excuse,
// and neither has one that an idempotency key would have prevented.
func repeatsFollowLateWorker(m *messagelog.Message, l *deliverylog.Log) bool {
	wrong, _ := m.Repeats(l.Lease)
	if len(wrong) == 0 || m.Renews || m.HasSurplus() {
		return false
	}
	traces := m.Traces()
	for _, r := range wrong {
		if r.IsInTransaction() || r.IsPreventableByKey() {
			return false
		}
		a := messagelog.TraceOf(traces, m.Deliveries[r.First.Of])
		b := messagelog.TraceOf(traces, m.Deliveries[r.Second.Of])
		if !slices.ContainsFunc(traces, func(late messagelog.Trace) bool { return causesRepeat(late, claimEnd(late, l.Lease), r, a, b) }) {
			return false
		}
	}
	return true
}

// causesRepeat reports whether this delivery, whose own claim was over at end, has freed the claim of a or b for the other one.
// a and b made the two effects of r.
func causesRepeat(t messagelog.Trace, end time.Duration, r messagelog.Repeat, a, b messagelog.Trace) bool {
	if a.Delivery == b.Delivery { // one worker has run the job twice
		return a.IsJob && overwritesClaimOf(t, end, a, r.Second.At)
	}
	if mayFreeClaimInMemory(t, end, a, b) || mayFreeClaimInMemory(t, end, b, a) {
		return true
	}
	if t.Delivery != b.Delivery && overwritesClaimOf(t, end, a, tookMessageAt(b, r.Second.At)) {
		return true
	}
	return t.Delivery != a.Delivery && overwritesClaimOf(t, end, b, tookMessageAt(a, r.First.At))
}

// mayFreeClaimInMemory is [overwritesClaimOf] for records that no request shows. The late delivery has to go on after its successor has
// begun, and before the third one.
func mayFreeClaimInMemory(t messagelog.Trace, end time.Duration, successor, third messagelog.Trace) bool {
	goesOn, hasStood := t.Last(deliverylog.Continues)
	isInMemory := t.Requests() == nil && successor.Requests() == nil && third.Requests() == nil
	isOther := t.Delivery != successor.Delivery && t.Delivery != third.Delivery
	return isInMemory && isOther && hasStood && end <= successor.Begun && successor.Begun <= goesOn.At && goesOn.At <= third.Begun
}

// claimEnd returns when a worker becomes a late one: with its lease, or with a release that it sends again.
func claimEnd(t messagelog.Trace, lease time.Duration) time.Duration {
	return min(leaseEnd(t, lease), unseenReleaseAt(t))
}

func leaseEnd(t messagelog.Trace, lease time.Duration) time.Duration {
	if t.IsJob { // its lease is not the handler's
		return t.CutOff
	}
	return t.LeaseEnd(lease)
}

// unseenReleaseAt returns when a delivery lost the reply to a release that it then sent again, or never. The server has freed the
// claim with the first one, so the second one can meet a rival's record.
func unseenReleaseAt(t messagelog.Trace) time.Duration {
	hasFailed := false
	for _, e := range t.Events {
		switch e.What {
		case deliverylog.EffectFails, deliverylog.EffectPanics, deliverylog.WorkRefused:
			hasFailed = true
		case deliverylog.LostReply, deliverylog.LostLastReply:
			request := t.StepHitBy(e)
			isSentAgain := slices.ContainsFunc(t.Changes(e.At+1, messagelog.Never), request.HasSameRequest)
			if isSentAgain && (hasFailed || request.IsDeletion()) {
				return request.At
			}
		}
	}
	return messagelog.Never
}

// tookMessageAt returns when the delivery took the message for its effect, or zero if it sent no request. That is its first request.
// A job may begin with a sweep, so there the last pop before the effect counts.
func tookMessageAt(t messagelog.Trace, effectAt time.Duration) (at time.Duration) {
	for i, e := range t.Requests() {
		switch {
		case i == 0:
			at = e.At
		case !t.IsJob || e.At > effectAt:
			continue
		case strings.HasSuffix(e.Verb(), "POP") && e.IsChange():
			at = e.At
		}
	}
	return at
}

// overwritesClaimOf reports whether the delivery changed the data after the end of its claim, between its successor's claim and takenAgain. At
// takenAgain a third worker took the message. If that worker came before the change, it only raced for the takeover.
func overwritesClaimOf(t messagelog.Trace, end time.Duration, successor messagelog.Trace, takenAgain time.Duration) bool {
	own := t.Changes(0, messagelog.Never)
	claims := successor.Changes(0, messagelog.Never)
	if t.Delivery == successor.Delivery || len(own) == 0 || len(claims) == 0 {
		return false
	}
	takeover := claims[0].At
	return own[0].At < takeover && end <= takeover && t.Changes(takeover, takenAgain) != nil
}

// noteAccepted keeps the steps of the first finding that a risk has excused.
func (r *judgement) noteAccepted(risk model.Risk, f *Violation) {
	if slices.ContainsFunc(r.Accepted, func(a checker.AcceptedRisk) bool { return a.Risk == risk }) {
		return
	}
	seen := "a job can be lost after its queue has removed it"
	cellHarm, _ := risk.Cell()
	switch {
	case cellHarm != "":
		seen = "a plan has needed it"
	case risk == model.CrashRepeatsEffect:
		seen = "an effect repeats if its worker does not get to save the record"
	case risk == model.LateWorker && slices.Contains(messagelog.AcceptedIn(f.Log), model.CrashRepeatsEffect):
		seen = "an effect can repeat if a worker goes on after its lease"
	case risk == model.LateWorker:
		seen = "a late worker can free the message of its successor, so that an effect repeats"
	}
	reason := r.reasonOf(f)
	steps := fmt.Sprintf("%s: %s\n\n%s", reason.Wrong, wording.Printable(reason.Sentence), r.explainer.DrawStory(f.Log, &reason))
	accepted := checker.AcceptedRisk{Acceptance: model.Acceptance{Risk: risk}, Seen: seen, Harm: f.harm(), Steps: steps}
	accepted.Evidence = &checker.Evidence{Reasons: []checker.Reason{reason}, History: f.Log.Print()}
	r.Accepted = append(r.Accepted, accepted)
}

// KnownRisk looks for a risk with which a violated delivery log passes, and returns the finding that offers it. The risk is empty if
// none explains the log.
func KnownRisk(l *deliverylog.Log) (checker.Finding, model.Risk) {
	accepted := messagelog.AcceptedIn(l)
	explains := func(risk model.Risk, with ...model.Risk) bool {
		r := judgeDeliveries(l, append(slices.Concat(accepted, with), risk), silent{})
		return r.Verdict == checker.Pass && slices.ContainsFunc(r.Accepted, func(a checker.AcceptedRisk) bool { return a.Risk == risk })
	}
	// A repeated release needs no lease, so a cell says better what it is about. But a loop or a test with watches has no such cell.
	isRepeatedRelease := !l.Has(deliverylog.TimePasses) && (l.Has(deliverylog.LostReply) || l.Has(deliverylog.LostLastReply))
	hasCells := !l.OfLoop() && !l.Has(deliverylog.InLoop) && !l.Has(deliverylog.ResultMatches)
	prefersCell := isRepeatedRelease && hasCells
	if !slices.Contains(accepted, model.LateWorker) && !prefersCell && explains(model.LateWorker) {
		needs := "This needs a worker that goes on after its lease has ended."
		if isRepeatedRelease {
			needs = "This needs a release that the driver sends again after a lost reply."
		}
		fix := "Let each write after the claim check that the claim is still yours."
		if l.Has(deliverylog.EffectApplied) { // the effect has happened by then, so a dropped save would repeat it
			fix += " Save the result also if the key is free."
		}
		return checker.Finding{
			Needs: needs,
			Fix:   fix + " If your workers always stop in time, accept the risk.",
			Lines: []string{wording.LineToAccept(model.LateWorker)},
		}, model.LateWorker
	}
	if mayLackInbox(l) && !slices.Contains(accepted, model.CrashRepeatsEffect) && explains(model.CrashRepeatsEffect, model.LateWorker) {
		found := checker.Finding{
			Needs: "This needs a worker that fails or stalls before it has saved its record.",
			Fix:   "Store the key with the effect, under a unique index, or send it to the provider. If you can live with that repeat, accept the risk.",
			Lines: []string{wording.LineToAccept(model.CrashRepeatsEffect)},
		}
		if !explains(model.CrashRepeatsEffect) {
			found.Lines = append(found.Lines, wording.LineToAccept(model.LateWorker))
		}
		return found, model.CrashRepeatsEffect
	}
	for _, key := range poppedKeys(l) {
		risk := model.QueueLosesJob(key)
		if !slices.Contains(accepted, risk) && explains(risk) {
			return checker.Finding{
				Needs: "This needs a crash or a fault after the queue has removed the job.",
				Fix:   "Use a queue that keeps a job until it is done, or sweep for work that was never done. If a job may be lost then, accept the risk.",
				Lines: []string{wording.LineToAccept(risk)},
			}, risk
		}
	}
	return checker.Finding{}, ""
}
