package storeprobe

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
)

// observeOwner finds out whether a claim belongs to the replica that made it, as it does if the store writes its host name into the
// record. Plans then hand no claim to another worker. In memory, all workers share one store.
func (o *observer) observeOwner(ctx context.Context) error {
	if o.isInMemory || o.IsOneCall() {
		return nil
	}
	other, err := o.reopen()
	if err != nil {
		return err
	}
	defer other.CloseStore()
	for _, kind := range o.callsOfOwner() {
		worksOn := func(store *storefuncs.Functions) bool { return o.claimWorksOn(ctx, store, kind) }
		// The other store has a second try, because a stall of the machine can end a short lease.
		if !worksOn(other) && worksOn(o.Functions) && !worksOn(other) {
			o.BindsClaims = true
			o.Gaps = append(o.Gaps, "two calls of one owner at once, such as a heartbeat beside Complete: a claim belongs to its replica")
			break
		}
	}
	return nil
}

// callsOfOwner lists the calls that get the claim. If there is no claim, only Complete can show the owner.
func (o *observer) callsOfOwner() (kinds []model.Kind) {
	if o.Complete != nil || o.Kind == storefuncs.KindByKey {
		kinds = append(kinds, model.Complete)
	}
	if o.Release != nil && !o.Facts.ReleasesByKey {
		kinds = append(kinds, model.Release)
	}
	if o.Extend != nil {
		kinds = append(kinds, model.Extend)
	}
	return kinds
}

// claimWorksOn claims a message, and presents the claim to a store. A later Begin confirms a completion or a release, because a
// call that misses its record may return nil.
func (o *observer) claimWorksOn(ctx context.Context, store *storefuncs.Functions, kind model.Kind) bool {
	c := o.newCall()
	claim, granted, _, _ := o.CallBegin(ctx, c)
	switch {
	case !granted:
		return false
	case kind == model.Extend:
		return store.Extend(ctx, c, claim) == nil
	case kind == model.Release:
		return store.Release(ctx, c, claim, 0) == nil && o.isGranted(ctx, c, o.skip(c.Now, time.Second))
	}
	if store.Finish(ctx, c, claim) != nil {
		return false
	}
	c.Now = o.skip(c.Now, c.Lease+2*time.Second)
	_, granted, state, _ := o.CallBegin(ctx, c)
	mayBeForgotten := 0 < o.TTL && o.TTL <= 2*c.Lease
	return mayBeForgotten || (!granted && state != model.Processing)
}

// skip lets time pass if that needs no wait, and returns the time for the next call.
func (o *observer) skip(now time.Time, d time.Duration) time.Time {
	if !o.skipsTime() {
		return time.Now()
	}
	return o.passFrom(now, d)
}
