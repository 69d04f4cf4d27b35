package worker

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// Clock tells the time of one run of a plan.
//
// If callers pass the time, it is the plan's own. If the server's clock decides, a clock step advances the server's
// clock, sleeps on the store's fake clock, or waits for as long. The server then reads its clock at an instant that is
// only known to lie between the call and the return of an operation.
type Clock struct {
	Epoch time.Time
	// Server says that the server's clock decides, RealTime that nothing but waiting moves it.
	Server, RealTime bool
	started          time.Time          // with a monotonic reading
	aged             *atomic.Int64      // by how many ns the data was made older; nil: it does not age
	fake             adapters.FakeClock // nil: the store has none
}

// OnFakeClock starts the clock of a run at the time of the store.
func OnFakeClock(fake adapters.FakeClock) Clock {
	return Clock{Epoch: fake.Now(), Server: true, fake: fake}
}

// IsFake reports whether time.Now is not the real time in a call of the store.
func (c *Clock) IsFake() bool { return c.fake != nil }

// Do runs f on the store's fake clock, beside other calls; see [adapters.FakeClock]. Without a fake clock it only calls f.
func (c *Clock) Do(ctx context.Context, f func(context.Context)) {
	if c.fake == nil {
		f(ctx)
		return
	}
	c.fake.Do(ctx, f)
}

// Alone is [Clock.Do] for work beside which nothing else runs.
func (c *Clock) Alone(ctx context.Context, f func(context.Context)) {
	if c.fake == nil {
		f(ctx)
		return
	}
	c.fake.Alone(ctx, f)
}

// NewClock starts a run's clock. advanced is how far the server's clock was moved before.
func NewClock(t target.Target, advanced time.Duration) Clock {
	c := Clock{Epoch: plan.Epoch, started: time.Now(), Server: t.Contract.Clock == model.ServerClock}
	if c.Server {
		c.RealTime = t.RealTime()
		c.Epoch = c.started.Round(0).UTC().Add(advanced)
	}
	if t.Ages {
		c.aged = new(atomic.Int64)
	}
	return c
}

// Elapsed is the real time since the run began, and the time by which the data has aged. On a fake clock it is that
// clock's time.
func (c *Clock) Elapsed() time.Duration {
	if c.fake != nil {
		return c.fake.Now().Sub(c.Epoch)
	}
	return time.Since(c.started) + c.age()
}

// AddAge notes that the data was made older.
func (c *Clock) AddAge(by time.Duration) { c.aged.Add(int64(by)) }

func (c *Clock) age() time.Duration {
	if c.aged == nil {
		return 0
	}
	return time.Duration(c.aged.Load())
}

// ForStore moves an instant of the history back as far as the data has moved.
func (c *Clock) ForStore(i model.Instant) time.Time { return i.Time().Add(-c.age()) }

// now is the time since the epoch. It is the plan's own time, unless real time, ageing or a fake clock moves the clock.
func (c *Clock) now(planned time.Duration) time.Duration {
	if c.RealTime || c.aged != nil || c.fake != nil {
		return c.Elapsed()
	}
	return planned
}

// AtCall is the server's time at a call, or slightly before it.
func (c *Clock) AtCall(planned time.Duration) model.Instant {
	if !c.Server {
		return model.NoInstant
	}
	return model.InstantOf(c.Epoch.Add(c.now(planned)))
}

// AtReturn is the server's time at a return, or slightly after it. A server's clock that can be advanced may also run
// on by itself.
func (c *Clock) AtReturn(planned time.Duration) model.Instant {
	if !c.Server {
		return model.NoInstant
	}
	if !c.RealTime {
		planned += c.Elapsed()
	}
	return model.InstantOf(c.Epoch.Add(c.now(planned)))
}

// WasSet reports whether somebody set the machine's clock by more than tolerance during the run. Comparing such a clock
// with the time that really passed would accuse a correct store.
func (c *Clock) WasSet(tolerance time.Duration) bool {
	if c.fake != nil {
		return false
	}
	now := time.Now()
	difference := now.Round(0).Sub(c.started.Round(0)) - now.Sub(c.started)
	return c.Server && difference.Abs() > tolerance
}
