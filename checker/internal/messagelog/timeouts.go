package messagelog

import (
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// Code cannot tell why it has got a timeout, and handles it like some other error. So the cell of that error covers the timeout, too.

// CausesLikeTimeoutOf returns the causes for which a delivery may have taken a timeout.
func (m *Message) CausesLikeTimeoutOf(d *Delivery) Causes {
	switch {
	case d.Has(deliverylog.TimesOut) && d.Has(deliverylog.ContextEnded):
		return Causes{model.FailedWork, model.StoreError}
	case m.WasSlow(d) && !d.Has(deliverylog.EffectApplied, deliverylog.KeyedEffect, deliverylog.EffectWritten):
		return Causes{model.FailedWork}
	case m.SavedNothingAfterSlowWork(d):
		return Causes{model.Shutdown}
	}
	return nil
}

// WasSlow reports whether time has passed in the work of a delivery, and that delivery has met nothing else. A duplicate that was
// refused meanwhile does not count.
func (m *Message) WasSlow(d *Delivery) bool {
	isRival := func(other *Delivery) bool {
		return d.racesWith(other) && other.Has(deliverylog.Acknowledged, deliverylog.EffectApplied, deliverylog.KeyedEffect, deliverylog.EffectWritten)
	}
	hasFault := slices.ContainsFunc(m.CausesOf(d), func(c model.Cause) bool { return c != model.Race })
	hasPaused := d.Has(deliverylog.StandsBefore) && slices.ContainsFunc(m.Facts.Pauses, d.isHeldAt)
	return hasPaused && !hasFault && !slices.ContainsFunc(m.InOrder(), isRival)
}

// SavedNothingAfterSlowWork reports whether a delivery has used a server before its slow effect, and has written nothing after it.
func (m *Message) SavedNothingAfterSlowWork(d *Delivery) bool {
	effect, hasEffect := d.Last(deliverylog.EffectApplied, deliverylog.KeyedEffect)
	isLaterWrite := func(e deliverylog.Event) bool {
		request := Step{Event: e}
		return e.At > effect.At && request.MayWrite() && !HTTPRequest.MatchString(request.Request())
	}
	return hasEffect && m.WasSlow(d) && d.Has(deliverylog.Statement) && !slices.ContainsFunc(d.Events, isLaterWrite)
}
