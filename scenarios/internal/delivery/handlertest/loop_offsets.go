package handlertest

import (
	"context"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// With a real broker, a message that comes again has the same offset, and no other message has it. A running consumer cannot
// move its broker to an offset, so most deliveries would need a new consumer. Schedules therefore take any offset, unless the
// loop depends on it. Their violations are confirmed with real offsets.

// offsetPlan is where the messages of a plan lie. Only the goroutine of the plan uses it.
type offsetPlan struct {
	offsets map[string]int64 // by id; nil: any offset will do
	free    []int64          // the next offset, by partition

	takesAnyOffset bool // the messages have offsets, and the plan takes the shortcut
}

// firstOffset has three digits, so that a request can be searched for it.
const firstOffset = 300

// place reserves offsets for the messages of a plan, unless any offset will do.
func (l *Loop) place(p *plan.Plan, m mode, in *lane) offsetPlan {
	if !m.needsNewWorkers() && m.may(playscenes.AnyOffset) && !l.usesOffsets.Load() {
		return offsetPlan{takesAnyOffset: true}
	}
	reserved := int64(4 * (len(p.Keys) + len(p.Zones) + redeliveries))
	free := make([]int64, l.Partitions)
	first := firstOffset + in.offsets.Add(reserved) - reserved
	for i := range free {
		free[i] = first
	}
	return offsetPlan{offsets: map[string]int64{}, free: free}
}

// offsetOf returns zero if any offset will do.
func (x *execution) offsetOf(s *plan.Step) (partition int, offset int64) {
	if x.offsets == nil {
		return 0, 0
	}
	if s.Key == 0 {
		return 0, x.free[0]
	}
	id, partition := x.sentBy(s).ID, (s.Key-1)%len(x.free)
	if _, has := x.offsets[id]; !has {
		x.offsets[id] = x.free[partition]
		x.free[partition]++
	}
	return partition, x.offsets[id]
}

// consumerFor returns a consumer whose broker can take the step's message at its offset. If the running one cannot, it is replaced.
func (l *Loop) consumerFor(ctx context.Context, x *execution, s *plan.Step) (*consumer, error) {
	c, err := x.consumer(ctx, s)
	if err != nil {
		return c, err
	}
	partition, offset := x.offsetOf(s)
	next, isKnown := c.loop.Next(partition)
	had := c.loop.HasID(x.sentBy(s).ID)
	switch {
	case c.loop.ExitError() != nil, had && l.dropsCopies.Load(): // it cannot get the message at any offset
	case offset == 0 || !isKnown || next == offset:
		return c, nil
	case had && next >= x.free[partition]: // a producer may send a copy, which gets a later offset
		x.free[partition] = next + 1
		return c, nil
	}
	c.Kill()
	return x.consumer(ctx, s)
}
