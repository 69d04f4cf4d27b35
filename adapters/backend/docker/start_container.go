package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/log"

	servers "github.com/effectonce/effectonce/adapters/backend/internal/server"
)

const (
	// runLabel marks the containers of one run, so that the cleanup process finds them. pidLabel holds this program's
	// process id.
	runLabel = "effectonce.run"
	pidLabel = "effectonce.pid"

	portAttempts = 5
)

// start starts the server on a free port. If another process takes the port first, it tries another one. Docker could
// choose the port itself, but might choose a different one after a restart.
func (e *engine) start(ctx context.Context, k serverConfig, image, label string) (*server, error) {
	at, err := e.findContainerHost(ctx)
	if err != nil {
		return nil, err
	}
	for range portAttempts {
		port, portErr := servers.FreePort() // for another machine, a guess
		if portErr != nil {
			return nil, portErr
		}
		s := &server{engine: e, config: k, image: image, host: at, port: port}
		if s.container, err = e.create(ctx, s, label); err == nil {
			return s, nil
		}
		if ended, is := errors.AsType[endedAtOnce](err); is {
			err = ended // without the names of the hooks that testcontainers puts before it
		}
		if s.container != nil {
			err = fmt.Errorf("%w%s", err, s.logTail())
		}
		if !strings.Contains(err.Error(), "already allocated") && !strings.Contains(err.Error(), "already in use") {
			return nil, err
		}
	}
	return nil, fmt.Errorf("%d ports tried: %w", portAttempts, err)
}

func (e *engine) create(ctx context.Context, s *server, label string) (*testcontainers.DockerContainer, error) {
	var files []testcontainers.ContainerFile
	for path, text := range s.config.files {
		files = append(files, testcontainers.ContainerFile{ContainerFilePath: path, Reader: strings.NewReader(text), FileMode: 0o644})
	}
	return testcontainers.Run(ctx, s.image,
		testcontainers.WithLogger(log.NewNoopLogger()),
		testcontainers.WithLabels(map[string]string{runLabel: label, pidLabel: strconv.Itoa(os.Getpid())}),
		testcontainers.WithEnv(s.config.env),
		testcontainers.WithFiles(files...),
		testcontainers.WithCmd(s.config.argv...),
		s.host.publish(s.config.port, s.port),
		testcontainers.WithWaitStrategy(answersOnPort{s}),
	)
}
