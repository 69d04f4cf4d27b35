package handlertest

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A claim in memory has no request at which the kit could hold it. So two calls begin at the same moment, many times.

const (
	enoughMeetings = 400
	// lockstepTimeout is for slow work and for a busy machine. The row then says how often the calls have met.
	lockstepTimeout = 5 * time.Second
)

func (s messageWorkload) lockstep() []playscenes.Scene {
	isInMemory := s.Upstream == "" && !s.startsProcesses()
	if !isInMemory || s.workers.doJobs || s.Watches() {
		return nil
	}
	s.QualifyIf(true, model.Race, "races in memory are sampled, so a narrow gap can be missed")
	// Each of the many takeovers would have to wait for a lease in real time.
	s.QualifyIf(!s.Claimless, model.Race, "not tried after a lease has ended")
	return []playscenes.Scene{
		inLockstep("the message", ""),
		inLockstep("a message whose work had failed", "w3 deliver k1 fault=effect-request-lost point=before-effect; "),
	}
}

func inLockstep(message, firstSteps string) playscenes.Scene {
	const race = "w1 deliver k1 pace=lockstep; w2 deliver k1 pace=lockstep"
	return newScene("two workers asked for "+message+" at the same moment", firstSteps+race).Tagged(rows.Races)
}

func isInLockstep(p *plan.Plan) bool {
	return slices.ContainsFunc(p.Steps, func(step plan.Step) bool { return step.Lockstep })
}

// playInLockstep returns the first violation. Apart from the first run, it judges only those with a second effect.
func (s *suite) playInLockstep(ctx context.Context, scene playscenes.Scene, m mode) (o *playscenes.Outcome, err error) {
	wanted := enoughMeetings
	if min(runtime.GOMAXPROCS(0), runtime.NumCPU()) == 1 {
		wanted = 0
	}
	met := 0
	var start headStart
	for began := time.Now(); o == nil || (met < wanted && time.Since(began) < lockstepTimeout); {
		m.meeting = &meeting{headStart: start}
		err = s.execute(ctx, scene.Plan, m, func(ctx context.Context, x *execution) (err error) {
			if !m.meeting.isMissed.Load() {
				met++
				start.shiftFrom(x.lastWorkerWithEffect())
			}
			if o == nil || x.hasSecondEffect() {
				o, err = x.judge(ctx, scene)
			}
			return err
		})
		if err != nil || o.Violated() {
			return o, err
		}
	}
	s.QualifyIf(met < enoughMeetings, model.Race, fmt.Sprintf("two claims in memory met only %d of %d times, which needs two idle cores and quick work", met, enoughMeetings))
	return o, nil
}

func (x *execution) hasSecondEffect() bool {
	return len(x.find(1, deliverylog.EffectApplied, deliverylog.KeyedEffect)) > len(x.effectNames(1))
}

// lastWorkerWithEffect returns 0 if the message had no effect.
func (x *execution) lastWorkerWithEffect() int {
	effects := x.find(1, deliverylog.EffectApplied, deliverylog.KeyedEffect)
	if len(effects) == 0 {
		return 0
	}
	return effects[len(effects)-1].Worker
}

// headStart lets two workers reach their claims together. One of them is usually microseconds faster on its way from the barrier,
// and the gap in a claim lasts nanoseconds. So the winner of a race leaves later in the next one, until the two win in turn.
type headStart struct {
	spins int // positive for worker 1, negative for worker 2
	step  int // the last change
}

// A step grows while the same worker wins, and shrinks when the other one does. The limits are in spins.
const minStep, maxStep = 8, 4096

func (h *headStart) shiftFrom(winner int) {
	var direction int
	switch winner {
	case 1:
		direction = -1
	case 2:
		direction = 1
	default:
		return
	}
	size := max(h.step, -h.step)
	if direction*h.step > 0 {
		size = min(size*3/2, maxStep)
	} else {
		size = max(size/2, minStep)
	}
	h.step = direction * size
	h.spins += h.step
}

// delayOf returns how many spins a worker waits after the barrier.
func (h headStart) delayOf(worker int) int {
	if worker == 1 {
		return max(-h.spins, 0)
	}
	return max(h.spins, 0)
}

// meeting is a barrier for two deliveries. They spin, because a claim in memory is over in nanoseconds.
type meeting struct {
	turn      atomic.Int64
	isMissed  atomic.Bool
	headStart headStart
}

const (
	// handshakes take turns, so that both workers have a core at the end.
	handshakes = 16
	// maxSpins takes some milliseconds.
	maxSpins = 3_000_000
)

// meet waits for the other delivery, if the step is in lockstep.
func (d *delivery) meet() {
	m := d.execution.meeting
	if m == nil || !d.step.Lockstep {
		return
	}
	runtime.Gosched() // lets an idle processor take the other goroutine
	seat := int64(d.step.Worker - 1)
	for turn := seat; turn < handshakes; turn += 2 {
		m.await(turn)
		m.turn.Add(1)
	}
	m.await(handshakes)
	for range m.headStart.delayOf(d.step.Worker) {
		m.isMissed.Load()
	}
}

func (m *meeting) await(turn int64) {
	for spins := 0; m.turn.Load() < turn && !m.isMissed.Load(); spins++ {
		if spins > maxSpins {
			m.isMissed.Store(true)
		}
	}
}
