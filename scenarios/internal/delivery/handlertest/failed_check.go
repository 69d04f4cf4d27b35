package handlertest

import (
	"slices"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A new message and a duplicate begin with the same requests, and the code learns from them which of the two it has. These are its
// check. A delivery that fails in the check and is acknowledged has taken an error for a duplicate, whatever else it has written.

// requestsOfCheck is empty if the effect is a request like any other, because the end of the check does not show then.
func (s *suite) requestsOfCheck() (check []plan.RequestName) {
	at := slices.IndexFunc(s.clean.paths, func(p path) bool { return p.kind == ofDuplicate })
	if at < 0 || s.Watches() || s.workers.doJobs {
		return nil
	}
	for _, r := range s.clean.paths[at].requests {
		if !slices.ContainsFunc(s.clean.requests, func(ofNew request) bool { return ofNew.sent == r.sent }) {
			break
		}
		check = append(check, r.sent)
	}
	return append(check, markAfterRead(s.clean.requests, s.clean.paths[at].requests)...)
}

// markAfterRead is for code whose two paths part after a read. That code has no mark yet, so its next write still belongs to the check.
func markAfterRead(ofNew, ofDuplicate []request) []plan.RequestName {
	shared := 0
	for shared < min(len(ofNew), len(ofDuplicate)) && ofNew[shared].sent == ofDuplicate[shared].sent {
		shared++
	}
	if shared == 0 || shared == len(ofNew) {
		return nil
	}
	if last, next := ofNew[shared-1], ofNew[shared]; last.onlyReads && !next.onlyReads {
		return []plan.RequestName{next.sent}
	}
	return nil
}

func (x *execution) logFailedChecks() {
	for _, d := range x.begunDeliveries() {
		if !d.did(deliverylog.Acknowledged) || !d.did(deliverylog.ServerError, deliverylog.LostRequest) || d.effectsSoFar() > 0 {
			continue
		}
		requests, check := x.requestsOf(d), x.suite.requestsOfCheck()
		for i, stop := range d.Trace() {
			if stop.Fault != plan.NoFault && slices.Contains(check, requests[i].sent) {
				d.log(deliverylog.CheckFailed, "")
				break
			}
		}
	}
}
