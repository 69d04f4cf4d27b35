package playscenes

import (
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/findings"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
)

// The row of the lease says "once" only if whatever keeps a rival out has ended, and a rival has got the message without harm.

// Claim says what keeps a rival from a message that a worker has.
type Claim int

const (
	// ClaimOfQueue is for a job or a relay. Its test ends that lease, or says why it could not.
	ClaimOfQueue Claim = iota
	// ClaimOfCode has ended only if a log shows a takeover.
	ClaimOfCode
	// NoClaim is for code without one, and for a loop, whose broker the kit can overrule. The races are the evidence then.
	NoClaim
)

// showsTakeover reports whether a rival has finished a message while its first worker stood still, and time had passed.
func showsTakeover(l *deliverylog.Log) bool {
	var standing *deliverylog.Event
	hasPaused := false
	for _, e := range l.Events {
		switch {
		case standing == nil && slices.Contains([]deliverylog.Step{deliverylog.StandsBefore, deliverylog.StandsAfter, deliverylog.LateRequest}, e.What):
			standing = &e
		case standing == nil:
		case e.What == deliverylog.TimePasses:
			hasPaused = true
		case e.What == deliverylog.Continues && e.Worker == standing.Worker:
			return false
		case e.What == deliverylog.Acknowledged && e.Message == standing.Message && hasPaused:
			return true
		}
	}
	return false
}

// lacksTakeover is for a cause whose scenes have all passed.
func (s *Series) lacksTakeover(cause model.Cause) bool {
	return cause == model.ExpiredLease && s.Claim == ClaimOfCode && !s.tally.sawTakeover
}

// copyRaceToLease gives the row of the lease the result of the races, and their findings.
func (s *Series) copyRaceToLease(r *checker.Report) {
	race, lease := s.inOwnWords(rows.When(model.Race)), s.inOwnWords(rows.When(model.ExpiredLease))
	for _, row := range r.Table {
		if row.When == race && (row.HasHarm() || row.Result == checker.RowPartial) {
			row.When = lease
			row.Why = "then " + race
			r.Table = r.Table.Add(row)
		}
	}
	for i := range r.Findings {
		f := &r.Findings[i]
		if f.When != race || f.Result == checker.RowPartial {
			continue
		}
		further := checker.FurtherRow{When: lease, Result: f.Result, Steps: f.Steps, Evidence: f.Evidence}
		if further.Evidence == nil { // it is the report's own failure
			further.Evidence = findings.EvidenceOf(r)
		}
		f.FurtherRows = []checker.FurtherRow{further}
	}
}
