package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/wait"

	"github.com/effectonce/effectonce/adapters/backend/internal/dockerprotocol"
)

// server is a container and the server in it.
type server struct {
	engine    *engine
	config    serverConfig
	image     string
	host      containerHost
	port      int // on the engine's machine
	container *testcontainers.DockerContainer
	version   string // product and version, as the server reports them
}

func (s *server) addr() string { return s.host.addr(s.port) }

func (s *server) startedReply() dockerprotocol.Reply {
	return dockerprotocol.Reply{Addr: s.addr(), DSN: s.config.dsn(s.addr()), Version: s.version, Description: fmt.Sprintf("%s on %s in container %.12s of %s (%s)",
		s.version, s.addr(), s.container.GetContainerID(), s.image, s.config.durability)}
}

// kill ends the container and waits until its last process is gone.
func (s *server) kill(ctx context.Context) error {
	state, err := s.container.State(ctx)
	if err != nil {
		return err
	}
	if !state.Running {
		return nil
	}
	docker, id := s.engine.provider.Client(), s.container.GetContainerID()
	if _, err := docker.ContainerKill(ctx, id, client.ContainerKillOptions{Signal: "SIGKILL"}); err != nil {
		return err
	}
	waiting := docker.ContainerWait(ctx, id, client.ContainerWaitOptions{Condition: container.WaitConditionNotRunning})
	select {
	case <-waiting.Result:
		return nil
	case err := <-waiting.Error:
		return err
	}
}

// restart starts the container again and waits until the server answers.
func (s *server) restart(ctx context.Context) error {
	state, err := s.container.State(ctx)
	if err != nil {
		return err
	}
	if state.Running {
		return errors.New("it is still running: kill it first")
	}
	if err := s.container.Start(ctx); err != nil {
		return fmt.Errorf("%w%s", err, s.logTail())
	}
	return nil
}

func (s *server) pause(ctx context.Context) error {
	state, err := s.container.State(ctx)
	switch {
	case err != nil:
		return err
	case !state.Running:
		return errors.New("it is not running")
	case state.Paused:
		return nil
	}
	_, err = s.engine.provider.Client().ContainerPause(ctx, s.container.GetContainerID(), client.ContainerPauseOptions{})
	return err
}

func (s *server) resume(ctx context.Context) error {
	state, err := s.container.State(ctx)
	if err != nil || !state.Paused {
		return err
	}
	_, err = s.engine.provider.Client().ContainerUnpause(ctx, s.container.GetContainerID(), client.ContainerUnpauseOptions{})
	return err
}

// logTail formats the end of the container's log as the end of an error message.
func (s *server) logTail() string {
	const most = 2048
	ctx, cancel := context.WithTimeout(context.Background(), engineTimeout) // the context of the start may have expired
	defer cancel()
	stream, err := s.container.Logs(ctx)
	if err != nil {
		return ""
	}
	defer stream.Close()
	all, _ := io.ReadAll(stream) // a part of the log is better than none
	all = bytes.TrimSpace(all)
	if len(all) == 0 {
		return "; its log is empty"
	}
	return "; the end of its log:\n" + string(all[max(0, len(all)-most):])
}

// endedAtOnce is the error for a server that exits during its start.
type endedAtOnce struct{ error }

// answersOnPort waits until the server answers on its published port. An open port proves nothing: Docker's proxy accepts
// connections before the server does. Nor does a running server: on its first start the image runs a temporary one.
type answersOnPort struct{ *server }

// WaitUntilReady implements testcontainers' wait.Strategy.
func (a answersOnPort) WaitUntilReady(ctx context.Context, target wait.StrategyTarget) error {
	poll := time.Tick(20 * time.Millisecond)
	last := errors.New("no attempt yet")
	for {
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s does not answer at %s: %w (last attempt: %w)", a.config.name, a.addr(), ctx.Err(), last)
		case <-poll:
		}
		state, err := target.State(ctx)
		if err != nil {
			return err
		}
		if !state.Running {
			return endedAtOnce{fmt.Errorf("%s ended at once, exit %d %s", a.config.name, state.ExitCode, state.Error)}
		}
		attempt, cancel := context.WithTimeout(ctx, 2*time.Second)
		a.version, last = a.config.probe(attempt, a.addr())
		cancel()
		if last == nil {
			return nil
		}
	}
}
