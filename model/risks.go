package model

import (
	"fmt"
	"slices"
)

// Risk is a real harm in a situation that a team may rule out, or live with. It is one of the constants, [QueueLosesJob], or a cell
// from [Harm.After]. Each is narrow, because a wide excuse would hide bugs.
type Risk string

// The risks.
const (
	// LateWorker is a worker that goes on after its lease. Its release by key may remove another worker's claim or DONE, also if
	// the driver repeats it, and its completion may return nil and change nothing. A late call that names its claim must still
	// have no effect. In a handler or a loop, its write may let a third worker repeat an effect outside the database. So may a
	// release that the driver sends again after a lost reply.
	LateWorker Risk = "LateWorker"
	// SilentLateComplete is the part of [LateWorker] that a store with tokens may need: a completion after the lease returns nil, and
	// changes nothing. No late call may harm the record of another worker.
	SilentLateComplete Risk = "SilentLateComplete"
	// ReleaseAfterComplete is a worker that releases what it has tried to complete, as a defer does. A release by key, or with
	// the token of that claim, may then remove DONE. A stale token may not, and no release may remove a DONE that was committed
	// with its effect.
	ReleaseAfterComplete Risk = "ReleaseAfterComplete"
	// CrashBlocksMessage is for a claim that lasts for the whole dedup window, or for ever. A message is then blocked after its
	// worker has crashed, or its call has met a fault. It excuses nothing in a store with a shorter lease.
	CrashBlocksMessage Risk = "CrashBlocksMessage"
	// CrashRepeatsEffect is for a handler that cannot save its record in one step with the effect, such as a middleware on Redis.
	// The effect may repeat after a crash or a fault from the effect's request until the record is saved, whatever the handler
	// has answered. If the worker only stalls past its lease, the repeat needs [LateWorker], too.
	//
	// For watched data, the record has to be in Redis, and each SQL write that a duplicate skips counts as the effect. The risk
	// excuses no race, no work after a failed check, no save that an ended context has stopped, and nothing that a provider's key
	// would prevent.
	CrashRepeatsEffect Risk = "CrashRepeatsEffect"
)

// Risks lists the named risks of stores, apart from [SilentLateComplete], which one of them includes. A handler or a loop can accept
// [LateWorker] and [QueueLosesJob], and a handler also [CrashRepeatsEffect] and cells.
//
// A store that fails open can accept one cell, Doubled.After(StoreError). The rules stay the same for it: if a call meets a fault
// and reports success, its history has an unknown outcome, and the caller gets no claim.
func Risks() []Risk { return []Risk{LateWorker, ReleaseAfterComplete, CrashBlocksMessage} }

// Acceptance says why a team accepts a risk.
type Acceptance struct {
	Risk   Risk   `json:"risk"`
	Reason string `json:"reason"`
}

// Accepts reports whether the contract accepts a risk.
func (c Contract) Accepts(risk Risk) bool {
	return slices.ContainsFunc(c.Accepted, func(a Acceptance) bool { return a.Risk == risk })
}

func (c Contract) validateAccepted() error {
	named := append(Risks(), SilentLateComplete)
	for i, a := range c.Accepted {
		earlier := Contract{Accepted: c.Accepted[:i]}
		switch {
		case !slices.Contains(named, a.Risk) && a.Risk != Doubled.After(StoreError):
			return fmt.Errorf("model: contract: %q is no risk that can be accepted; the risks are %v, and Doubled.After(StoreError). "+
				"For another harm or cause, test the store with its caller in scenarios.Idempotent", a.Risk, named)
		case !saysSomething(a.Reason):
			return fmt.Errorf("model: contract: the risk %s is accepted without a reason", a.Risk)
		case earlier.Accepts(a.Risk):
			return fmt.Errorf("model: contract: the risk %s is accepted twice", a.Risk)
		}
	}
	return nil
}
