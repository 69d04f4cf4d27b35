package run

import (
	"context"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// After the server returns, a handle may fail for a while: a pool hands out its dead connections one by one, and a
// circuit breaker stays open. A handle that still fails after so many calls and so much time will not recover.
const (
	RecoveryCalls = 25
	RecoveryTime  = 10 * time.Second
)

// OfServer bounds one thing that is done to a server. It may have to recover its data on a loaded machine.
const OfServer = time.Minute

// crashServer kills the server between two steps and starts it again. The handles stay open, with dead connections.
func (x *Execution) crashServer(ctx context.Context) error {
	server := &x.Sandbox.Target.Server
	if x.Sandbox.Target.Upstream == "" && server.Restart != nil {
		return x.ReopenEmbedded(ctx, server.Kill != nil, x.current)
	}
	if server.Kill == nil || server.Restart == nil {
		return nil // the plan was made for another harness
	}
	crash := x.Log.BeginServerCrash(x.current)
	if err := x.Sandbox.Break(ctx, "Kill", OfServer, server.Kill); err != nil {
		return fmt.Errorf("scenarios: %s: server: kill: %w", x.Sandbox.Target.Name, err)
	}
	x.Sandbox.Server.MarkEnded()
	x.Log.EndServerCrash(crash)
	if err := timeout.Run(ctx, OfServer, server.Restart); err != nil {
		return fmt.Errorf("scenarios: %s: server: restart: %w", x.Sandbox.Target.Name, err)
	}
	if err := x.waitForReconnects(ctx); err != nil {
		return err
	}
	for w := range x.Workers {
		x.Workers[w].HandleNumber = 0
	}
	return x.Sandbox.CloseHandles(ctx) // a new connection has no excuse to fail
}

// BeginServerCrash records that the server goes now, by a crash or in an orderly way. It returns the operation's number.
func (l *Log) BeginServerCrash(step int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.moment++
	id := len(l.history.Operations) + 1
	l.history.Operations = append(l.history.Operations, history.Operation{ID: id, Kind: model.ServerCrash, Call: l.moment})
	l.notes = append(l.notes, Note{Step: step})
	return id
}

// EndServerCrash records that the last process of the server is gone.
func (l *Log) EndServerCrash(id int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.moment++
	o := &l.history.Operations[id-1]
	o.Return, o.Answer.Outcome = l.moment, model.OK
}

// waitForReconnects waits until every handle from before the crash answers again. A handle that stays broken has cached
// something of the old server. A call of the plan then shows it.
func (x *Execution) waitForReconnects(ctx context.Context) error {
	for i := range x.Workers {
		w := &x.Workers[i]
		h := x.Sandbox.Handle(w.Number)
		if h == nil || h.Process() != nil || w.HandleNumber == 0 || x.reconnects(ctx, w.Number) {
			continue
		}
		s := plan.Step{Worker: w.Number, Verb: model.Begin, Key: 1, Lease: time.Second}
		if x.Sandbox.Target.Open == nil {
			s = plan.Step{Worker: w.Number, Verb: x.Sandbox.Target.OneCall(), Key: 1, Effect: 1, Delivery: 1}
		}
		if _, err := x.Call(ctx, w, []plan.Step{s}, x.current); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (x *Execution) reconnects(ctx context.Context, number int) bool {
	started := time.Now()
	for calls := 1; ctx.Err() == nil; calls++ {
		if x.Sandbox.Ping(ctx, number) == nil {
			return true
		}
		if calls > RecoveryCalls && time.Since(started) > RecoveryTime {
			return false
		}
		timeout.Pause(ctx, min(time.Duration(calls)*RecoveryPause/10, RecoveryPause))
	}
	return true
}

// RecoveryPause is the longest pause between two failed calls while a handle recovers.
const RecoveryPause = 100 * time.Millisecond
