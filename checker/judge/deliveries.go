package judge

import (
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/internal/advise"
	"github.com/effectonce/effectonce/checker/internal/deliveries"
	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// Deliveries judges what a handler did with its messages.
func Deliveries(l *deliverylog.Log) checker.Report {
	return deliveries.JudgeDeliveries(l, advise.Explainer{})
}

// ExcusedByDelay reports whether a repeated effect was excused only because the machine or the handler was slow: its deliveries
// took longer than their leases, and they took up to this delay longer than the plan asked for.
func ExcusedByDelay(l *deliverylog.Log, delay time.Duration) bool {
	return messagelog.ExcusedByDelay(l, delay)
}

// KnownRisk looks for a risk with which a violated delivery log passes, and returns the finding that offers it. The risk is empty if
// none explains the log.
func KnownRisk(l *deliverylog.Log) (checker.Finding, model.Risk) {
	return deliveries.KnownRisk(l)
}

// KnownCell is [KnownRisk] for cells. It looks for the narrowest one that excuses the violation of a log.
func KnownCell(l *deliverylog.Log) (checker.Finding, model.Risk) {
	return deliveries.KnownCell(l)
}

// CausesIn returns what the deliveries of a log have met.
func CausesIn(l *deliverylog.Log) []model.Cause { return messagelog.CausesIn(l) }
