package instance

import (
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// renewals is what [Script.Renewal] has done to the heartbeat of a parked call.
type renewals struct {
	disturbed   string // the text of the renewal that has met the fault
	isSentAgain bool
	held        []*proxy.Request
}

// passRenewal lets a heartbeat pass, unless the script has a fault for it.
func (c *Call) passRenewal(r *proxy.Request) {
	fault, work := c.faultOfRenewal(r)
	switch fault {
	case plan.RenewalWaits: // until [Call.releaseRenewals]
	case plan.RenewalFails:
		r.Release(proxy.ServerError)
	case plan.RenewalMeetsShutdown:
		work.log(deliverylog.ContextEnded, work.Name)
		c.end()
		r.Release("")
	default:
		r.Release("")
	}
}

// faultOfRenewal notes a renewal. It returns its fault, and the stop at which the call stands.
func (c *Call) faultOfRenewal(r *proxy.Request) (plan.Renewal, *Stop) {
	c.Instance.mu.Lock()
	defer c.Instance.mu.Unlock()
	fault := c.script.Renewal
	switch {
	case c.renewals.disturbed != "" && c.renewals.disturbed == r.Text:
		c.renewals.isSentAgain = true
	case fault == "" || len(c.parked) == 0:
	case fault == plan.RenewalWaits:
		c.renewals.held = append(c.renewals.held, r)
		return fault, c.parked[0]
	case c.renewals.disturbed == "" && len(r.Failable) > 0:
		c.renewals.disturbed = r.Text
		return fault, c.parked[0]
	}
	return "", nil
}

func (c *Call) releaseRenewals() {
	c.Instance.mu.Lock()
	held := c.renewals.held
	c.renewals.held = nil
	c.Instance.mu.Unlock()
	for _, r := range held {
		r.Release("")
	}
}

// HasStoppedRenewing reports whether the call's heartbeat has met its fault, and never came again.
func (c *Call) HasStoppedRenewing() bool {
	c.Instance.mu.Lock()
	defer c.Instance.mu.Unlock()
	return c.renewals.disturbed != "" && !c.renewals.isSentAgain
}
