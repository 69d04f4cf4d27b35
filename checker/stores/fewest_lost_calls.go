package stores

import (
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/effectonce/effectonce/model/spec"
)

// In an outage, a dozen calls on one key get no answer. Porcupine first tries the orders in which all of them have happened, and
// those are millions. But the answers seldom need more than one or two of these calls. So the search uses iterative deepening: it
// allows none of them, then one, and so on.

// freeOrdersPerOperation lets an easy search end without a bound. The fault coverage counts the lost calls of the order found.
const freeOrdersPerOperation = 50

// lostCallBound limits how many calls of unknown outcome take effect in an order.
type lostCallBound struct {
	most       int
	freeOrders int  // so many partial orders are admitted before the bound holds
	hasCut     bool // it has refused an order, so a search that finds none proves nothing
}

func (b *lostCallBound) admits(o *partialOrder) bool {
	b.freeOrders--
	if b.freeOrders >= 0 || o.lost <= b.most {
		return true
	}
	b.hasCut = true
	return false
}

// runWithFewestLostCalls is like [orderSearch.run], but leaves the search unused if the result is porcupine.Unknown.
func (s *orderSearch) runWithFewestLostCalls(events []*spec.Event, timeout time.Duration) porcupine.CheckResult {
	deadline := time.Now().Add(timeout)
	bound := &lostCallBound{freeOrders: freeOrdersPerOperation * len(events)}
	for left := timeout; left > 0; left = time.Until(deadline) {
		round := *s
		round.bound = bound
		result := round.run(events, left)
		if result == porcupine.Unknown {
			break
		}
		if result == porcupine.Ok || !bound.hasCut {
			*s = round
			return result
		}
		bound = &lostCallBound{most: bound.most + 1}
	}
	return porcupine.Unknown
}
