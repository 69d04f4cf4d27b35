package rig

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Program is one process of the team's code, with its connections to the database and the broker.
type Program struct {
	*instance.Instance
	Client adapters.BrokerProxy

	// [Run.Mu] guards the rest.
	Call  *instance.Call // the latest
	Asked bool           // the kit has asked it to end
	pause time.Duration  // before the next program starts in its place
}

func (p *Program) program() *Program { return p }

// Close waits until nothing of the program can reach a server.
func (p *Program) Close(ctx context.Context) error {
	err := p.Instance.Close(ctx)
	<-p.Env.Alive.Done() // another goroutine may be in the middle of the kill
	return errors.Join(err, p.Client.Close())
}

// Process is an entry's own type for a program. It embeds *Program.
type Process interface{ program() *Program }

// Supervisor runs the programs of one plan on the plan's broker. It starts a program again that dies or returns.
type Supervisor[P Process] struct {
	Broker adapters.Broker

	run      *Run
	restarts sync.WaitGroup

	// [Run.Mu] guards the rest.
	All     []P  // that are not closed, the newest last
	Ending  bool // no program starts
	Returns int  // of programs; the entry resets it when they make progress
}

// NewSupervisor returns a supervisor without a broker.
func NewSupervisor[P Process](r *Run) *Supervisor[P] { return &Supervisor[P]{run: r} }

// A supervisor waits before it starts a program again, and longer if that returns again and again.
const restartPause, maxDoublings = 10 * time.Millisecond, 6

// StartBroker starts the broker of the plan. Close it.
func (s *Supervisor[P]) StartBroker(ctx context.Context, partitions int) (err error) {
	if s.Broker, err = s.run.rig.Loop.Broker(ctx, partitions); err != nil {
		return s.run.rig.Errorf("start a broker: %w", err)
	}
	return nil
}

// Connect opens the proxies of a program. After an error it ends the plan, and returns nil.
func (s *Supervisor[P]) Connect(ctx context.Context, worker int, hooks adapters.CommitHooks) *Program {
	i, err := instance.Start(ctx, s.run.rig.Harness, s.run.Lane.Namespace, worker, s.run.Pool)
	if err == nil {
		p := &Program{Instance: i, pause: restartPause}
		if p.Client, err = s.Broker.Connect(ctx, hooks); err == nil {
			p.OnKill = func() { p.Client.Cut(ctx) }
			return p
		}
		err = errors.Join(err, i.Close(ctx))
	}
	s.run.Check("open the proxies of a program", err)
	return nil
}

// Go runs the team's code in a program, and logs its first step. The caller holds [Run.Mu].
func (s *Supervisor[P]) Go(ctx context.Context, p *Program, first deliverylog.Event, script instance.Script, do func(context.Context) error) {
	s.run.Add(first)
	s.run.rig.code.Add(1)
	stopAwaiting := sync.OnceFunc(s.run.rig.code.Done)
	context.AfterFunc(p.Env.Alive, func() { time.AfterFunc(timeout.Grace, stopAwaiting) })
	p.Call = s.run.Group.Go(context.WithoutCancel(ctx), p.Instance, script, func(ctx context.Context, _ *instance.Call) error {
		defer stopAwaiting()
		return do(ctx)
	})
}

// Service is code that runs until its context ends.
type Service struct {
	Env adapters.LoopEnv
	// Script.Returned runs under [Run.Mu], before the log shows the return.
	Script instance.Script
	// Restart starts the next program in the place of one that has ended.
	Restart func()
}

// Supervise runs the team's loop or relay in a program. If the plan is ending, it only closes the program.
func (s *Supervisor[P]) Supervise(ctx context.Context, process P, service Service) {
	r, p := s.run, process.program()
	script := service.Script
	script.Concurrent = true
	script.Returned = func(err error) { s.returned(ctx, p, err, service.Script.Returned) }
	r.Mu.Lock()
	ending := s.Ending
	if !ending {
		s.All = append(s.All, process)
		p.OnKill = func() {
			p.Client.Cut(ctx)
			s.startAgain(ctx, p, service.Restart)
		}
		started := deliverylog.Event{Worker: p.Env.Worker, What: deliverylog.LoopStarted}
		s.Go(ctx, p, started, script, func(ctx context.Context) error { return r.rig.Loop.Run(ctx, service.Env) })
	}
	r.Mu.Unlock()
	if ending {
		r.Check("close a program", p.Close(ctx))
	}
}

// returned ends the process of a service that has returned. A request that it has abandoned may still write, and the log gets no
// step of a dead process.
func (s *Supervisor[P]) returned(ctx context.Context, p *Program, err error, tell func(error)) {
	defer p.Kill()
	p.AwaitReplies(ctx, func(at *instance.Stop) bool { return at.Fault == plan.NoFault && !statement.MayBlock(at.Request) })
	if client, is := p.Client.(adapters.Flusher); is {
		ctx, cancel := context.WithTimeout(ctx, timeout.Grace) // the code may leave its connection open
		defer cancel()
		client.Flush(ctx)
	}
	s.run.Mu.Lock()
	defer s.run.Mu.Unlock()
	e := deliverylog.Event{Worker: p.Env.Worker, What: deliverylog.LoopReturned}
	tell(err)
	if err != nil && !p.Asked {
		e.Detail = err.Error()
	}
	s.run.Add(e)
	p.pause <<= min(s.Returns, maxDoublings)
	s.Returns++
}

func (s *Supervisor[P]) startAgain(ctx context.Context, ended *Program, restart func()) {
	s.run.Mu.Lock()
	defer s.run.Mu.Unlock()
	if pause := ended.pause; !s.Ending && ctx.Err() == nil {
		s.restarts.Go(func() {
			timeout.Pause(ctx, pause)
			restart()
		})
	}
}

// Running returns the programs that are alive. The caller holds [Run.Mu].
func (s *Supervisor[P]) Running() []P {
	return slices.DeleteFunc(slices.Clone(s.All), func(p P) bool { return p.program().IsDead() })
}

func (s *Supervisor[P]) stopRestarts() {
	s.run.Mu.Lock()
	s.Ending = true
	s.run.Mu.Unlock()
	s.restarts.Wait()
}

// Dismiss returns the programs that run, and starts no other one. The log says what happens to them next.
func (s *Supervisor[P]) Dismiss(what deliverylog.Step) []P {
	s.stopRestarts()
	s.run.Mu.Lock()
	defer s.run.Mu.Unlock()
	running := s.Running()
	for _, process := range running {
		p := process.program()
		p.Asked = true
		s.run.Add(deliverylog.Event{Worker: p.Env.Worker, What: what, Detail: deliverylog.EndOfTest})
	}
	return running
}

// CloseAll kills all programs, and waits until the database has ended their sessions: none of their transactions can commit later.
func (s *Supervisor[P]) CloseAll(ctx context.Context) (err error) {
	s.stopRestarts()
	s.run.Mu.Lock()
	ended := s.All
	s.All = nil
	s.run.Mu.Unlock()
	for _, p := range ended {
		p.program().Kill() // all first, because one may wait for the lock of another
	}
	for _, p := range ended {
		err = errors.Join(err, p.program().Close(ctx))
	}
	return err
}
