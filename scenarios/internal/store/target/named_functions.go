package target

import (
	"cmp"
	"context"
	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
	"github.com/effectonce/effectonce/scenarios/internal/store/storeprobe"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Plugged says how a store that names its functions, as in scenarios.ByClaim, differs from one that implements the interfaces of
// the model. It is zero for the latter.
type Plugged struct {
	// NeedsClaim says that a worker completes or releases a message only after its own Begin was granted.
	NeedsClaim bool
	// FixedLease is the store's only lease; 0: it takes any.
	FixedLease time.Duration
	Gaps       []string
	// Grows names the tables or keys that keep forgotten messages.
	Grows []string
	// Infallible says why plans cannot let the effect fail.
	Infallible string
	// BindsClaims says that only the worker that made a claim can present it.
	BindsClaims bool
	// IsOnAnyServer says that the kit knows neither the server nor its client, and ages one record at a time.
	IsOnAnyServer bool
	// These are the values for [Target].
	Ages, AgesLeases bool
	// Replays says that each completion stores a result, and Fingerprints that Begin compares payloads.
	Replays, Fingerprints bool
	// CommitsByKey says that Complete commits an effect. IgnoresEffect says that it makes one outside of a transaction.
	CommitsByKey, IgnoresEffect bool
	// StoresKey is nil unless Begin grants some keys without a record. It refuses those, and UnstorableKeys describes them.
	StoresKey      func(consumer, id string) error
	UnstorableKeys string
	// UnusualResults are those that the store takes.
	UnusualResults []plan.ResultValue
	// These are nil unless the store names its functions.
	Plug      Plug
	Functions *storefuncs.Functions
	Observed  *storeprobe.Observed

	noComplete, noPrune bool
}

// Plug is a handle of package storehandle, which documents the methods.
type Plug interface {
	Probed() (*storefuncs.Functions, *storeprobe.Observed)
	CommitByKey(ctx context.Context, consumer, id string, now time.Time, e model.Effect) error
	Carrying(ctx context.Context, otherPayload bool, result []byte) context.Context
	Handle(ctx context.Context, key model.Key, now time.Time, lease time.Duration, result []byte, then model.Kind) (model.Record, bool, error)
}

// Lacks reports whether the store lacks an operation that model.Store has.
func (p Plugged) Lacks(k model.Kind) bool {
	switch k {
	case model.Complete:
		return p.noComplete
	case model.Prune:
		return p.noPrune
	}
	return false
}

// LeaseOr returns the lease that a claim gets if a plan wants this one.
func (p Plugged) LeaseOr(wanted time.Duration) time.Duration { return cmp.Or(p.FixedLease, wanted) }

// SkipsBy names what would let plans skip ahead in time.
func (p Plugged) SkipsBy() string {
	if p.NeedsClaim {
		return "Call.Now"
	}
	return "Advance"
}

// WithoutInterface says that a store lacks an optional interface, in the words of its plug-in.
func (p Plugged) WithoutInterface(name string) string {
	switch {
	case p.NeedsClaim && name == "Fencer":
		return "Complete gets no claim"
	case p.NeedsClaim && name == "EffectCommitter":
		return "no Call.ApplyTx in Complete"
	}
	return "no " + name
}

// keepNamedFunctions removes the interfaces behind which a handle of package storehandle has no function.
func (c *Capabilities) keepNamedFunctions(handle any) {
	named, ok := handle.(Plug)
	if !ok {
		return
	}
	f, o := named.Probed()
	c.Plugged = Plugged{
		NeedsClaim:     true,
		FixedLease:     f.Lease,
		Gaps:           o.Gaps,
		Grows:          o.Grows,
		Infallible:     o.Infallible,
		BindsClaims:    o.BindsClaims,
		IsOnAnyServer:  f.IsOnAnyServer,
		Ages:           o.Ages,
		AgesLeases:     o.AgesLeases,
		Replays:        o.KeepsResults,
		Fingerprints:   f.ErrMismatch != nil,
		CommitsByKey:   o.ByKeyEffect == storeprobe.EffectInTransaction,
		IgnoresEffect:  o.ByKeyEffect == storeprobe.EffectOutsideTransaction,
		StoresKey:      o.StoresKey,
		UnstorableKeys: o.UnstorableKeys,
		Plug:           named,
		Functions:      f,
		Observed:       o,
		noComplete:     c.Store != nil && f.CompleteByKey == nil,
		noPrune:        f.Prune == nil,
	}
	if f.Prune == nil {
		c.Pruner = nil
	}
	if f.Complete == nil {
		c.Fencer = nil
	}
	if !o.Commits {
		c.Committer = nil
	}
	if f.Release == nil {
		c.Releaser = nil
	}
	if f.Extend == nil {
		c.Extender = nil
	}
}
