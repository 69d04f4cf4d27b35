package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/client"

	servers "github.com/effectonce/effectonce/adapters/backend/internal/server"
)

// The cleanup process removes the containers of this run, however this program ends. It runs this program's own
// executable, so it reaches the engine in the same way and needs no docker command. It waits for the end of a pipe whose
// write end only this program holds. The kernel closes that end after a crash, and finish closes it at a normal exit.
//
// At a normal exit this program first writes the word "orderly". Without that word the engine may still be creating a
// container, which would appear after a search that found none. So the cleanup process then searches until it has found
// nothing for searchDuration.
//
// It also removes the containers' anonymous volumes. A run creates no networks and no named volumes.
const (
	cleanupVariable = "CLEANUP_OF_EFFECTONCE_RUN" // holds the value of runLabel
	orderlyEnd      = "orderly"

	searchInterval = 200 * time.Millisecond
	searchDuration = 3 * time.Second
	removeTimeout  = time.Minute
)

type cleanupProcess struct {
	label  string // the value of runLabel
	cmd    *exec.Cmd
	pipe   io.WriteCloser
	stderr bytes.Buffer
}

// startCleanupProcess must be called before the first container is created.
func startCleanupProcess(e *engine) (*cleanupProcess, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("cleanup process: %w", err)
	}
	p := &cleanupProcess{label: rand.Text(), cmd: exec.Command(self)}
	p.cmd.Env = append(os.Environ(), cleanupVariable+"="+p.label, "DOCKER_HOST="+e.provider.Client().DaemonHost())
	p.cmd.SysProcAttr = servers.OwnSession()
	p.cmd.Stderr = &p.stderr
	if p.pipe, err = p.cmd.StdinPipe(); err != nil {
		return nil, fmt.Errorf("cleanup process: %w", err)
	}
	if err := p.cmd.Start(); err != nil {
		return nil, fmt.Errorf("cleanup process: %w", err)
	}
	return p, nil
}

// finish starts the cleanup and waits until it is done. orderly means that the engine is not creating a container any more.
func (p *cleanupProcess) finish(orderly bool) error {
	if orderly {
		_, _ = io.WriteString(p.pipe, orderlyEnd) // it fails if the process has ended, and Wait reports that
	}
	if err := errors.Join(p.pipe.Close(), p.cmd.Wait()); err != nil {
		return fmt.Errorf("cleanup process: containers with the label %s=%s may be left: %w: %s", runLabel, p.label, err, &p.stderr)
	}
	return nil
}

// cleanUp is the work of the cleanup process.
func cleanUp(label string, input io.Reader) error {
	signal.Ignore(os.Interrupt, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGPIPE)
	provider, err := connect(context.Background())
	if err != nil {
		return err
	}
	defer provider.Close()
	word, _ := io.ReadAll(input) // an error also means that the pipe has ended
	quietDuration := searchDuration
	if string(word) == orderlyEnd {
		quietDuration = 0
	}
	ctx, cancel := context.WithTimeout(context.Background(), removeTimeout)
	defer cancel()
	quietSince := time.Now()
	for {
		found, err := removeContainers(ctx, provider.Client(), label)
		switch {
		case ctx.Err() != nil:
			return errors.Join(err, ctx.Err())
		case found || err != nil:
			quietSince = time.Now()
		case time.Since(quietSince) >= quietDuration:
			return nil
		}
		if !found || err != nil {
			time.Sleep(searchInterval)
		}
	}
}

func removeContainers(ctx context.Context, docker client.APIClient, label string) (found bool, err error) {
	filter := make(client.Filters).Add("label", runLabel+"="+label)
	list, err := docker.ContainerList(ctx, client.ContainerListOptions{All: true, Filters: filter})
	if err != nil {
		return false, err
	}
	for _, c := range list.Items {
		_, removeErr := docker.ContainerRemove(ctx, c.ID, client.ContainerRemoveOptions{Force: true, RemoveVolumes: true})
		if !errdefs.IsNotFound(removeErr) {
			err = errors.Join(err, removeErr)
		}
	}
	return len(list.Items) > 0, err
}
