package chaostier

import (
	"context"
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// outage is the time in which certain workers could not reach the server. The moments are as in the history; zero: there was no
// outage, or its end is unknown.
type outage struct {
	every    bool // worker
	workers  []int
	from, to int64
}

func (t *outage) covers(o *history.Operation) bool {
	return t.from != 0 && t.from < o.Call && o.Return < t.to && (t.every || slices.Contains(t.workers, o.Worker))
}

// noteUnreachable notes the answers that a store gave while its server could not be reached.
func (c *chaosRun) noteUnreachable(h *history.History) {
	for i := range h.Operations {
		o := &h.Operations[i]
		if !o.Known() || o.Kind == model.External || o.Kind == model.ServerCrash {
			continue
		}
		for _, f := range c.environment {
			if f.outage.covers(o) {
				o.Unreachable = f.periodIn(h)
			}
		}
	}
}

// ends returns a function that ends the server, and notes that nobody can reach it from then on.
func (c *chaosRun) ends(f *environmentFault, field string, do func(context.Context) error) func(context.Context) error {
	if do == nil {
		return nil
	}
	return c.breaks(field, func(ctx context.Context) error {
		err := do(ctx)
		if err == nil {
			f.outage = outage{every: true, from: c.run.Log.Next()}
		}
		return err
	})
}

// starts returns a function that starts the server again.
func (c *chaosRun) starts(f plan.Fault) func(context.Context) error {
	return func(ctx context.Context) error {
		c.endOutages(ctx)
		return c.control(f, c.run.Sandbox.Target.Server.Restart)(ctx)
	}
}

// endOutages is called before the server starts again, because an answer may come from it from then on. A supervisor may have
// started the server earlier, at an unknown moment.
func (c *chaosRun) endOutages(ctx context.Context) {
	back := c.run.Sandbox.ServerAnswers(ctx)
	for _, f := range c.environment {
		switch t := &f.outage; {
		case !t.every || t.to != 0:
		case back:
			*t = outage{}
		default:
			t.to = c.run.Log.Next()
		}
	}
}
