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

// The cleanup process removes the containers of this run, however this program ends. It is this program again, so it reaches the
// engine in the same way and needs no docker command. It reads from a pipe. Only this program holds the write end, and the kernel
// closes that with the program. A normal exit uses the same way.
//
// The pipe has the word "orderly" if the program ended normally. Otherwise the engine may still be creating a container, which
// would appear after a search that found none. So the cleanup process then searches for three seconds.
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

// startCleanupProcess starts the cleanup. Call it before the first container is created.
func startCleanupProcess(e *engine) (*cleanupProcess, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("cleanup process: %w", err)
	}
	w := &cleanupProcess{label: rand.Text(), cmd: exec.Command(self)}
	w.cmd.Env = append(os.Environ(), cleanupVariable+"="+w.label, "DOCKER_HOST="+e.provider.Client().DaemonHost())
	w.cmd.SysProcAttr = servers.OwnSession()
	w.cmd.Stderr = &w.stderr
	if w.pipe, err = w.cmd.StdinPipe(); err != nil {
		return nil, fmt.Errorf("cleanup process: %w", err)
	}
	if err := w.cmd.Start(); err != nil {
		return nil, fmt.Errorf("cleanup process: %w", err)
	}
	return w, nil
}

// finish starts the cleanup and waits until it is done. orderly means that the engine is not creating a container any more.
func (w *cleanupProcess) finish(orderly bool) error {
	if orderly {
		_, _ = io.WriteString(w.pipe, orderlyEnd) // it fails if the process has ended, and Wait reports that
	}
	if err := errors.Join(w.pipe.Close(), w.cmd.Wait()); err != nil {
		return fmt.Errorf("cleanup process: containers with the label %s=%s may be left: %w: %s", runLabel, w.label, err, &w.stderr)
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
	word, _ := io.ReadAll(input) // an error is an end, too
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
	ofRun := make(client.Filters).Add("label", runLabel+"="+label)
	list, err := docker.ContainerList(ctx, client.ContainerListOptions{All: true, Filters: ofRun})
	if err != nil {
		return false, err
	}
	for _, c := range list.Items {
		_, removing := docker.ContainerRemove(ctx, c.ID, client.ContainerRemoveOptions{Force: true, RemoveVolumes: true})
		if !errdefs.IsNotFound(removing) {
			err = errors.Join(err, removing)
		}
	}
	return len(list.Items) > 0, err
}
