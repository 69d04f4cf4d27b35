package deliverylog

import "github.com/effectonce/effectonce/model"

// The facts that limit what a violation in a log proves.
const (
	DataAged       Step = "data-aged"       // the kit aged the data instead of waiting; Detail says by how much
	TimeUnmoved    Step = "time-unmoved"    // the code has read a time that ageing does not move; Detail names it
	BeyondDeclared Step = "beyond-declared" // the plan asks more than the test declares; Detail names the option
	CommitUnknown  Step = "commit-unknown"  // a writer has given up a commit that may have happened
	LeaseAged      Step = "lease-aged"      // the kit aged a lease that is too long to wait for; Detail says how long
	LeaseUnknown   Step = "lease-unknown"   // a claim may outlast the wait; Detail says why ageing cannot tell
	LeaseLonger    Step = "lease-longer"    // in another run the message ended, after the time in Detail
	EndedInRerun   Step = "ended-in-rerun"  // in another run the message ended in time
	PauseLeftOut   Step = "pause-left-out"  // the kit could neither wait nor age the data; Detail says why
	ResultsShared  Step = "results-shared"  // a wrong result may be that of another message
	ManyRefusals   Step = "many-refusals"   // the message has come so often that code may give it up
)

// RiskAccepted is the step whose Detail is a [model.Risk] that the test accepts.
const RiskAccepted Step = "risk-accepted"

func limitSteps() []Step {
	return []Step{
		DataAged, TimeUnmoved, BeyondDeclared, CommitUnknown, LeaseAged, LeaseUnknown, LeaseLonger, EndedInRerun, PauseLeftOut,
		ResultsShared, ManyRefusals, RiskAccepted,
	}
}

// CanProve reports whether a violation of this invariant is final. Other violations rest on a timeout, and might go away if the
// kit waited longer.
func (l *Log) CanProve(id model.InvariantID) bool {
	switch id {
	case model.AtMostOneEffect, model.KeyOrderKept, model.NoPhantomEvent, model.EventIDKept, model.DoneStaysDone:
		return true
	case model.NoLostEffect:
		// Without an acknowledgement, a lost message looks like one that still waits.
		if l.OfRelay() || l.Has(JobOverdue) {
			return false
		}
		return !l.Has(NeverCommits) || l.Has(AcksMessages)
	case model.EveryCallReturns:
		return l.Has(LoopPanicked)
	}
	return false
}
