package handlertest

import (
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

// mostLost is the share of a lease that a plan may lose on a busy machine. Beyond it, a lease may have ended too early.
const mostLost = 4

// isDoubtful reports whether a plan may have passed only because the machine was slow.
func (x *execution) isDoubtful(l *model.DeliveryLog) bool {
	delay := x.stepsTook
	for _, s := range x.plan.Steps {
		delay -= s.By
	}
	return x.lostTime > x.suite.Lease/mostLost || checker.ExcusedByDelay(l, delay)
}
