package handlertest

import (
	"context"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A message that comes again has the same offset, and no other message has it. A running consumer cannot move its broker, so that
// costs a new one for most deliveries. Schedules take any offset, unless the loop depends on it; their violations are confirmed.

// placed is where the messages of a plan lie. Only the goroutine of the plan uses it.
type placed struct {
	offsets map[string]int64 // by id; nil: any offset will do
	free    []int64          // by partition
}

// firstOffset has three digits, so that a request can be searched for it.
const firstOffset = 300

func (s *suite) place(p *plan.Plan, m mode, in *lane) placed {
	if s.loop == nil || !m.needsNewWorkers() && m.may(playscenes.AnyOffset) && !s.loop.usesOffsets.Load() {
		return placed{}
	}
	room := int64(4 * (len(p.Keys) + len(p.Zones) + redeliveries))
	free := make([]int64, s.loop.Partitions)
	for i, first := 0, firstOffset+in.offsets.Add(room)-room; i < len(free); i++ {
		free[i] = first
	}
	return placed{map[string]int64{}, free}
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

// seat returns a consumer whose broker can take the step's message. To one that has had it, a producer may send a copy.
func (x *execution) seat(ctx context.Context, s *plan.Step) (*consumer, error) {
	c, err := x.consumer(ctx, s)
	if err != nil || c.loop == nil {
		return c, err
	}
	partition, offset := x.offsetOf(s)
	next, isKnown := c.loop.Next(partition)
	switch had := c.loop.Had(x.sentBy(s).ID); {
	case c.loop.Gone() != nil, had && x.suite.loop.dropsCopies.Load():
	case offset == 0 || !isKnown || next == offset:
		return c, nil
	case had && next >= x.free[partition]:
		x.free[partition] = next + 1
		return c, nil
	}
	c.Kill()
	return x.consumer(ctx, s)
}
