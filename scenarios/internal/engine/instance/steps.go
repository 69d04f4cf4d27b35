package instance

import (
	"context"
	"slices"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Take is [Call.Step] for a step of a plan, which may name a statement to fail or a place to split a pipeline.
func (c *Call) Take(ctx context.Context, step *plan.Step) {
	stop := c.Stop()
	if stop == nil {
		return
	}
	c.Instance.mu.Lock()
	c.failAt = step.Statement
	c.stepped = nil
	c.Instance.mu.Unlock()
	if step.Commands == 0 || step.Fault != plan.NoFault || !stop.split(ctx, step.Commands) {
		stop.Resume(step.Fault)
	}
}

// split lets the first commands of a pipeline run. The call stays parked.
func (s *Stop) split(ctx context.Context, commands int) bool {
	if s.Request == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, timeout.Grace) // a command may block
	defer cancel()
	head := s.Request.Split(ctx, commands)
	if head != "" {
		s.Call.Instance.mu.Lock()
		s.head = head
		s.Call.Instance.mu.Unlock()
		s.log(deliverylog.Statement, head+" → the rest of its pipeline comes later")
	}
	return head != ""
}

// Splits is [proxy.Request.Splits]. The pipelines of a scan have none, because their lengths depend on other keys.
func (s *Stop) Splits() []int {
	if s.Request == nil || s.Call.script.Scans {
		return nil
	}
	return s.Request.Splits()
}

// LaterErrors lists how the request of the last [Call.Take] could have failed after its first statement. That is not
// known before the step, because the call may stand at a preamble then.
func (c *Call) LaterErrors() []ServerError {
	c.Instance.mu.Lock()
	defer c.Instance.mu.Unlock()
	if c.stepped == nil || c.script.Scans {
		return nil
	}
	return slices.DeleteFunc(c.stepped.ServerErrors(), func(e ServerError) bool { return e.Statement == 0 })
}
