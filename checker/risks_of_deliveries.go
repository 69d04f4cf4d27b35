package checker

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
)

// This file says which violations of a handler, a job or a loop an accepted risk excuses.

// acceptedIn lists the risks that a log accepts.
func acceptedIn(l *model.DeliveryLog) (all []model.Risk) {
	for _, e := range l.Events {
		if e.What == model.RiskAccepted {
			all = append(all, model.Risk(e.Detail))
		}
	}
	return all
}

// riskJudge holds the findings of one log against some risks.
type riskJudge struct {
	log       *model.DeliveryLog
	risks     []model.Risk
	dropsJobs map[model.Risk]bool
}

func newRiskJudge(l *model.DeliveryLog, risks []model.Risk) *riskJudge {
	j := &riskJudge{l, risks, map[model.Risk]bool{}}
	for _, risk := range risks {
		_, keys := risk.Split()
		j.dropsJobs[risk] = keys != nil && mayDropJob(l, keys)
	}
	return j
}

// excuse returns the risk that excuses a finding; empty: none does. The message then passes that guarantee.
func (j *riskJudge) excuse(f *finding) model.Risk {
	for _, risk := range j.risks {
		switch m := f.of; {
		case risk == model.LateWorker && f.invariant == model.AtMostOneEffect && !m.mayRepeatLate && m.repeatsFollowLateWorker(j.log):
			m.mayRepeatLate = true
			return risk
		case j.dropsJobs[risk] && f.wrong == "LOST" && !m.mayBeLost && !m.aside:
			m.mayBeLost = true
			return risk
		}
	}
	return ""
}

// repeatsFollowLateWorker reports whether a late worker explains each wrong repeat. A repeat in the user's database has no such excuse,
// and neither has one that an idempotency key would have prevented.
func (m *message) repeatsFollowLateWorker(l *model.DeliveryLog) bool {
	wrong, _ := m.repeats(l.Lease)
	if len(wrong) == 0 || m.renews || m.result != nil && m.result.What == model.ResultBeyond {
		return false
	}
	all := m.trails()
	for _, r := range wrong {
		if r.first.transaction || r.second.transaction || r.first.keyed || r.second.keyed || r.first.lacksKey {
			return false
		}
		one, other := trailOf(all, m.deliveries[r.first.of]), trailOf(all, m.deliveries[r.second.of])
		if !slices.ContainsFunc(all, func(late trail) bool {
			if one.delivery == other.delivery { // one worker has run the job twice
				return one.isJob && late.unseats(one, r.second.at, l.Lease)
			}
			return late.delivery != other.delivery && late.unseats(one, other.asksBefore(r.second.at), l.Lease) ||
				late.delivery != one.delivery && late.unseats(other, one.asksBefore(r.first.at), l.Lease)
		}) {
			return false
		}
	}
	return true
}

// asksBefore returns when a delivery has asked for the message whose effect it then had; zero: it has no request. The log of a job may
// begin with a sweep, so its last pop counts.
func (t trail) asksBefore(effect time.Duration) (at time.Duration) {
	for i, e := range t.requests() {
		if i == 0 || t.isJob && e.At <= effect && strings.HasSuffix(e.verb(), "POP") && e.isChange() {
			at = e.At
		}
	}
	return at
}

// unseats reports whether a delivery has changed the data after its lease, between the claim of its successor and the time at which
// the message was taken once more. In a race for a takeover, the third worker has asked before that change.
func (t trail) unseats(successor trail, takenAgain, lease time.Duration) bool {
	own, claims := t.changes(0, never), successor.changes(0, never)
	if t.delivery == successor.delivery || len(own) == 0 || len(claims) == 0 {
		return false
	}
	takeover, end := claims[0].At, t.ends(lease)
	if t.isJob { // its lease is not the handler's
		end = t.cutOff
	}
	return own[0].At < takeover && end <= takeover && t.changes(takeover, takenAgain) != nil
}

// noteAccepted keeps the steps of the first finding that a risk has excused.
func (r *Report) noteAccepted(risk model.Risk, f *finding) {
	if slices.ContainsFunc(r.Accepted, func(a AcceptedRisk) bool { return a.Risk == risk }) {
		return
	}
	seen := "a job can be lost after its queue has removed it"
	if risk == model.LateWorker {
		seen = "a late worker can free the message of its successor, so that an effect repeats"
	}
	reason := f.reason()
	steps := fmt.Sprintf("%s: %s\n\n%s", reason.Wrong, printable(reason.Sentence), drawStory(f.log, &reason))
	r.Accepted = append(r.Accepted, AcceptedRisk{Acceptance: model.Acceptance{Risk: risk}, Seen: seen, Steps: steps})
}

// KnownRisk looks for a risk with which a violated delivery log passes, and returns the finding that offers it. The risk is empty if
// none explains the log.
func KnownRisk(l *model.DeliveryLog) (Finding, model.Risk) {
	accepted := acceptedIn(l)
	explains := func(risk model.Risk) bool {
		r := judgeDeliveries(l, append(slices.Clip(accepted), risk))
		return r.Verdict == Pass && slices.ContainsFunc(r.Accepted, func(a AcceptedRisk) bool { return a.Risk == risk })
	}
	if !slices.Contains(accepted, model.LateWorker) && explains(model.LateWorker) {
		return Finding{
			Needs: "This needs a worker that goes on after its lease has ended.",
			Fix:   "Let each write after the claim check that the claim is still yours. If your workers always stop in time, accept the risk:",
			Lines: []string{lineToAccept(model.LateWorker)},
		}, model.LateWorker
	}
	for _, key := range poppedKeys(l) {
		if risk := model.QueueLosesJob(key); !slices.Contains(accepted, risk) && explains(risk) {
			return Finding{
				Needs: "This needs a crash or a fault after the queue has removed the job.",
				Fix:   "Use a queue that keeps a job until it is done, or sweep for work that was never done. If a job may be lost then, accept the risk:",
				Lines: []string{lineToAccept(risk)},
			}, risk
		}
	}
	return Finding{}, ""
}
