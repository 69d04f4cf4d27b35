package handlertest

import (
	"context"
	"errors"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// crashServer kills the first server and starts it again. A control run only ends the connections.
func (x *execution) crashServer(ctx context.Context) error {
	s := x.suite
	began := time.Now()
	if s.CanCrashServer() && !x.KeepsData {
		if err := errors.Join(s.closeIdle(ctx, x.Lane), s.workers.standby.close(ctx)); err != nil {
			return err
		}
		unblock := x.blockRequests(ctx)
		defer unblock()
	}
	happened, err := x.CrashServer(ctx)
	if err != nil {
		return s.Errorf("crash the server: %w", err)
	}
	if happened {
		x.logForAllAt(began, deliverylog.ServerCrashed, "")
	} else {
		x.hasSkippedStep = true
		s.coverage.sharedServer.Store(true)
	}
	if happened && !x.KeepsData {
		s.coverage.crashed.Store(true)
	}
	for _, c := range x.usedConsumers {
		c.jobs.NoteFault(instance.Event{At: time.Now(), What: deliverylog.NetworkBroken, Detail: "the server has restarted"})
		c.isBroken.Store(true)
		if x.KeepsData {
			c.Proxy.Disconnect()
		}
	}
	return nil
}

// blockRequests keeps jobs and heartbeats from writing while the kit compares the data across a crash. It spares a worker with a second
// server, because that one stays reachable.
func (x *execution) blockRequests(ctx context.Context) (unblock func()) {
	var blocked []*consumer
	for _, c := range x.usedConsumers {
		if c.Proxy != nil && len(x.suite.MoreUpstreams) == 0 {
			c.Proxy.Refuse(true)
			_ = timeout.Call(ctx, c.Proxy.Drain) // a late write only keeps the server under suspicion
			blocked = append(blocked, c)
		}
	}
	return func() {
		for _, c := range blocked {
			c.Proxy.Refuse(c.IsDead())
		}
	}
}

func (s *suite) whyNoServerCrash() string {
	if s.CanCrashServer() && !s.coverage.sharedServer.Load() {
		return "its scene did not run"
	}
	return "the test has no private server to itself"
}
