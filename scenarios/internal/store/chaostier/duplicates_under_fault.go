package chaostier

import (
	"context"
	"errors"
	"slices"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A store may grant a claim although its server has failed. For a new message that is the right answer, so only a duplicate shows
// the bug. The broker seldom has a duplicate at that moment, so this file adds some.

// duplicatesUnderFault is two, because the first call may only learn that its connection is dead.
const duplicatesUnderFault = 2

// duplicateBeforeRepair gives one message to all free workers, if a fault that breaks calls ends by this round. It is the message
// of the latest claim, so it is held or DONE. The broker does not know of these deliveries.
func (c *chaosRun) duplicateBeforeRepair(ctx context.Context, round int64) error {
	endsNow := func(f *environmentFault) bool { return f.breaksCalls && f.to == 0 && int64(f.until) <= round }
	key := max(int(c.granted.Load()), 1)
	d := delivery{key: key, mode: c.settings.EffectModes[key-1]}
	hasClaims := c.run.Sandbox.Target.OneCall() == "" && d.mode.HasStore()
	if !hasClaims || c.settings.Class == plan.ClassAtRates || !slices.ContainsFunc(c.environment, endsNow) {
		return nil
	}
	var err error
	for range duplicatesUnderFault {
		for _, h := range c.consumers {
			if h.free() && h.worker.HandleNumber != 0 {
				c.start(ctx, h, []delivery{d}, false)
			}
		}
		err = errors.Join(err, c.waitForWorkers(ctx))
	}
	return err
}
