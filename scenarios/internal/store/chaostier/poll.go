package chaostier

import (
	"github.com/effectonce/effectonce/chaos/broker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// delivery is one message in a worker's hands, with the faults that the plan has for it.
type delivery struct {
	broker.Delivery
	key    int // from 1
	number int // deliveries of this message so far, including this one
	mode   plan.EffectMode
	faults []plan.Step
}

// poll takes what the broker has for a worker. A consumer that handles batches gets one in every other round.
func (c *chaosRun) poll(h *consumer) []delivery {
	most := 1
	if c.run.Sandbox.Handle(h.worker.Number).Batcher != nil && c.round.Load()%2 == 0 && c.settings.Class != plan.ClassAtRates {
		most = plan.MostPolled
	}
	now := c.run.Now()
	var batch []delivery
	for _, m := range c.broker.Poll(now, most) {
		d := c.newDelivery(m)
		if s := d.fault(plan.Duplicated); s != nil {
			err := c.broker.Burst(c.run.Plan.Keys[d.key-1], max(s.Rounds, 1), now)
			if err == nil {
				c.countHit(d.key, plan.Duplicated)
			}
		}
		batch = append(batch, d)
	}
	return batch
}

func (c *chaosRun) newDelivery(m broker.Delivery) delivery {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := c.keys[model.Key{Consumer: m.Consumer, ID: m.ID}]
	c.deliveries[key]++
	number := c.deliveries[key]
	return delivery{
		Delivery: m, key: key, number: number, mode: c.settings.EffectModes[key-1],
		faults: c.faults[plan.DeliveryID{Key: key, Delivery: number}],
	}
}

// fault is the delivery's fault of one kind; nil: it has none.
func (d *delivery) fault(f plan.Fault) *plan.Step {
	for i := range d.faults {
		if d.faults[i].Fault == f {
			return &d.faults[i]
		}
	}
	return nil
}
