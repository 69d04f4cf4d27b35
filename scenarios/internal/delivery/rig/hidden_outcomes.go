package rig

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
)

// This file looks at a passed plan for signs of a loss or a repeat that neither the counts nor the watches can show.

// failure is an effect that the kit has failed.
type failure struct {
	name          string
	message, line int
}

// doubtDroppedEffects raises a doubt if an effect has failed, and its message has ended without it. It is for effects that only
// some messages have, because no judge expects those. The caller holds Mu.
func (r *Run) doubtDroppedEffects() {
	for _, f := range r.failures {
		has := func(steps ...deliverylog.Step) bool {
			return slices.ContainsFunc(r.Events, func(e deliverylog.Event) bool {
				return (e.Message == f.message || e.Message == 0) && slices.Contains(steps, e.What)
			})
		}
		happens := func(e deliverylog.Event) bool {
			effectSteps := []deliverylog.Step{deliverylog.EffectApplied, deliverylog.KeyedEffect, deliverylog.EffectReplayed, deliverylog.CommittedEffect}
			return e.Detail == f.name && slices.Contains(effectSteps, e.What)
		}
		hadEffect := slices.ContainsFunc(r.Events, func(e deliverylog.Event) bool { return e.Message == f.message && happens(e) })
		isGivenUp := has(deliverylog.MessageAside, deliverylog.EndsElsewhere, deliverylog.EndsUnclear, deliverylog.NeverWorks, deliverylog.MaySkip)
		isFinished := has(deliverylog.Acknowledged, deliverylog.OffsetCommitted) && !isGivenUp
		if isFinished && !hadEffect && !slices.ContainsFunc(r.Events[f.line:], happens) {
			r.rig.Undecided(note.DroppedEffect, fmt.Sprintf(`the effect %q failed, and its message ended without it. Not each message has that effect, so the kit cannot tell whether it was lost. `+
				`If it may be dropped, let Provider.Effect return "" for it`, f.name))
		}
	}
}

// compareDuplicates reports whether the first message came again, and whether it then asked and heard the same as at first.
func compareDuplicates(events []deliverylog.Event) (cameAgain, asNew bool) {
	asked := map[int][]string{} // by delivery
	for _, e := range events {
		isOfFirstMessage := e.Message == 1 && e.Delivery != 0
		if isOfFirstMessage && e.What == deliverylog.Statement && !statement.ControlsTransaction(e.Detail) {
			asked[e.Delivery] = playscenes.AppendNew(asked[e.Delivery], e.Detail)
		}
	}
	for delivery, statements := range asked {
		if delivery > 1 {
			cameAgain = true
			if slices.Equal(statements, asked[1]) {
				asNew = true
			}
		}
	}
	return cameAgain, asNew
}

// noticeForgetting is for a watched time in the future, such as the end of a subscription. Once that has passed, a repeat may look
// like the first effect. But the late duplicate then goes the way of a new message. It needs Mu.
func (r *Run) noticeForgetting(o *playscenes.Outcome) {
	isFault := func(e deliverylog.Event) bool { return e.What.IsFault() && e.Detail != deliverylog.EndOfTest }
	if !r.rig.renewsUnseen.Load() || r.aged == 0 || slices.ContainsFunc(r.Events, isFault) {
		return
	}
	_, o.Forgot = compareDuplicates(r.Events)
	if o.Forgot && o.Scene.Demanded {
		r.rig.Undecided(note.WatchedTimePassed, "within the RedeliveryWindow, a duplicate made the requests of a new message and got the same replies. The watched time had passed by then, "+
			"so it cannot show a second effect; watch something that stays, such as a count of rows")
	}
}
