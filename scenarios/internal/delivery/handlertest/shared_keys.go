package handlertest

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// This file learns from clean deliveries what it means if the provider knows a key already.

// replays returns the effects of a message whose key the provider knew. It takes 0 for all messages.
func (x *execution) replays(message int) (names []string) {
	for _, e := range x.find(message, deliverylog.EffectReplayed) {
		names = playscenes.AppendNew(names, e.Detail)
	}
	return names
}

// effectAfterReplay returns the next effect of a message after the provider has ignored one; empty: there is none.
func (x *execution) effectAfterReplay(message int, ignored string) string {
	isAfter := false
	for _, e := range x.find(message, deliverylog.EffectExpected, deliverylog.EffectApplied, deliverylog.KeyedEffect) {
		if e.What == deliverylog.EffectExpected {
			if e.Detail == ignored {
				isAfter = true
			}
		} else if isAfter {
			return e.Detail
		}
	}
	return ""
}

// learnSharedEffects looks at two clean messages of a customer. If the second does not ask for an effect of the first,
// the code wants it once, and its key only settles races. laterOnly has what only the second had in another run.
func (x *execution) learnSharedEffects(laterOnly []string) {
	s, first := x.suite, x.effectNames(1)
	for _, name := range observe.Without(first, x.effectNames(2)) {
		next := x.effectAfterReplay(2, name)
		switch {
		case !slices.Contains(x.replays(2), name):
			s.clean.sharedEffects = append(s.clean.sharedEffects, name)
		case next != "" && slices.Contains(observe.Without(laterOnly, first), next):
			s.clean.sharedEffects = append(s.clean.sharedEffects, name)
			s.Undecided(note.SharedKey, fmt.Sprintf("the provider ignored %q of a second message, because it knew the key, and the code "+
				"went on with %q. If that takes its place, give both one name with Provider.Effect. "+
				"Otherwise the effect is lost, and each message needs its own key", name, next))
		}
	}
}

// noteIgnoredEffects lists the effects that the provider has always ignored. That is no violation, because some providers keep
// their keys for each path.
func (x *execution) noteIgnoredEffects() {
	for _, name := range observe.Without(x.replays(0), x.effectNames(0)) {
		x.suite.NotChecked(fmt.Sprintf("the effect %q, which never happened, because another effect had used its key. "+
			"Give it its own key, or add the path in Provider.Key if the provider keeps keys for each path", name))
	}
}

// messageOf returns the message that a request belongs to; 0: the one that its consumer handles. A request may mention
// another message, such as the first order of the customer.
func (x *execution) messageOf(c *consumer, r *observe.Request) int {
	s := x.suite
	mentioned := x.messages.Find(r.Text)
	if r.Key == "" || s.workers.fetch {
		return mentioned
	}
	isHandled := func(message int) bool {
		d, p := x.sender(c, message)
		isRunningHere := d != nil && d.consumer == c && !d.IsOver()
		return isRunningHere && (message == 0 || p.message == message)
	}
	if isHandled(mentioned) || !isHandled(0) {
		return mentioned
	}
	if at := slices.IndexFunc(r.Messages, isHandled); at >= 0 {
		return r.Messages[at]
	}
	if slices.Contains(s.clean.ownEffects, r.Effect) { // it does the work of the other message
		return mentioned
	}
	return 0
}
