package handlertest

import (
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/scene"
)

// Two deliveries at once each have the effect. On a busy machine the first one takes longer than its lease, which excuses that.
func TestExcuseOfSlowMachineIsDoubtful(t *testing.T) {
	const ms, lease = time.Millisecond, 500 * time.Millisecond
	for _, c := range []struct {
		first, second time.Duration // when the effects happen
		passes        bool
		doubtful      bool
	}{{10 * ms, 20 * ms, false, false}, {800 * ms, 700 * ms, true, true}, {800 * ms, 0, true, false}} {
		l := &model.DeliveryLog{Handler: "h", Scene: "two workers received the message at once", Lease: lease, Events: []model.DeliveryEvent{
			{Message: 1, Delivery: 1, Worker: 1, What: model.Delivered},
			{Message: 1, Delivery: 1, Worker: 1, What: model.EffectApplied, At: c.first},
			{Message: 1, Delivery: 1, Worker: 1, What: model.Acknowledged, At: c.first},
		}}
		if c.second > 0 {
			l.Events = append(l.Events,
				model.DeliveryEvent{Message: 1, Delivery: 2, Worker: 2, What: model.Delivered, At: ms},
				model.DeliveryEvent{Message: 1, Delivery: 2, Worker: 2, What: model.EffectApplied, At: c.second},
				model.DeliveryEvent{Message: 1, Delivery: 2, Worker: 2, What: model.Acknowledged, At: c.second})
		}
		x := &execution{suite: &suite{Lease: lease}, plan: scene.Undisturbed().Plan, stepsTook: max(c.first, c.second)}
		if passes := checker.JudgeDeliveries(l).Verdict == checker.Pass; passes != c.passes || x.isDoubtful(l) != c.doubtful {
			t.Errorf("%+v: passes %v, doubtful %v", c, passes, x.isDoubtful(l))
		}
	}
}
