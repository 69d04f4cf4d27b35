package target

import (
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// EffectModes lists the ways in which a message can have its effect with this target. In the first one, the store alone
// prevents a second effect.
func (p Profile) EffectModes() []plan.EffectMode {
	switch p.OneCall {
	case model.Deliver:
		return []plan.EffectMode{plan.ByConsumer}
	case model.ApplyOnce:
		return []plan.EffectMode{plan.InInbox}
	}
	var all []plan.EffectMode
	if p.CommitsEffects || p.CommitsByKey {
		all = append(all, plan.Committed)
	}
	for _, g := range model.Guards() {
		all = append(all, plan.EffectMode(g))
	}
	return all
}

// LoadedMode is the first effect mode that guarantees one effect. Load plans use it.
func (p Profile) LoadedMode() plan.EffectMode {
	modes := p.EffectModes()
	return modes[slices.IndexFunc(modes, func(m plan.EffectMode) bool { return p.GuaranteesOnce(m, plan.ClassNone) })]
}

// GuaranteesOnce reports whether an effect mode guarantees exactly one effect for each message under a class of faults.
func (p Profile) GuaranteesOnce(mode plan.EffectMode, class plan.FaultClass) bool {
	sparesCalls := []plan.FaultClass{plan.ClassNone, plan.ClassBroker, plan.ClassStalledWorker, plan.ClassClock, plan.ClassWindow}
	if p.BlocksForEver() && p.Contract.Accepts(model.CrashBlocksMessage) && !slices.Contains(sparesCalls, class) {
		return false
	}
	breaksStore := class.OfServer() || slices.Contains([]plan.FaultClass{plan.ClassRequest, plan.ClassNetwork, plan.ClassAll}, class)
	if breaksStore && p.Contract.Accepts(FailingOpen) {
		return false
	}
	switch mode {
	case plan.Committed, plan.InInbox, plan.ByConsumer:
		return !p.Contract.LosesOnCrash || class != plan.ClassServerCrash && class != plan.ClassServerRestart && class != plan.ClassFailover
	case plan.AtMostOnce, plan.AtLeastOnce, plan.EffectMode(model.Unguarded), plan.EffectMode(model.FencingToken):
		return false
	}
	return true
}

// MakesEffects reports whether the effect happens inside a call of the target.
func (p Profile) MakesEffects() bool { return p.OneCall != "" || p.CommitsEffects }

// BlocksForEver reports whether the claim of a crashed worker never ends.
func (p Profile) BlocksForEver() bool { return p.Contract.NoLease && p.OneCall == "" }

// MayCompleteSilently reports whether the test accepts a late completion that returns nil and changes nothing.
func (p Profile) MayCompleteSilently() bool {
	return p.Contract.Accepts(model.LateWorker) || p.Contract.Accepts(model.SilentLateComplete)
}
