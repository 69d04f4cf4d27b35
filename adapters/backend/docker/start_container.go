package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/log"

	servers "github.com/effectonce/effectonce/adapters/backend/internal/server"
)

const (
	// runLabel marks the containers of one run, so that the cleanup process finds them. pidLabel holds this program's
	// process id.
	runLabel = "effectonce.run"
	pidLabel = "effectonce.pid"

	engineTimeout = 10 * time.Second // for an engine to answer a ping
	portAttempts  = 5
)

var errNoImage = errors.New("docker: no image")

// engine is a Docker engine that answers.
type engine struct {
	provider *testcontainers.DockerProvider
	cli      string // path of the docker command, which the cleanup process uses
}

// findEngine connects to the Docker engine that testcontainers is configured for. Every problem with the engine is
// reported as "no engine".
func findEngine(ctx context.Context) (e *engine, err error) {
	// testcontainers panics if it finds no engine at all.
	defer func() {
		if p := recover(); p != nil {
			e, err = nil, fmt.Errorf("%v", p)
		}
	}()
	cli, err := exec.LookPath("docker")
	if err != nil {
		return nil, errors.New("the docker command is not in PATH; it removes the containers after a crash")
	}
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	provider, err := testcontainers.NewDockerProvider(testcontainers.WithLogger(log.NewNoopLogger()))
	if err != nil {
		return nil, err
	}
	if err := provider.Health(ctx); err != nil {
		return nil, errors.Join(err, provider.Close())
	}
	// If no engine answers at DOCKER_HOST, testcontainers silently tries the default addresses.
	if wanted, taken := os.Getenv("DOCKER_HOST"), provider.Client().DaemonHost(); wanted != "" && wanted != taken {
		return nil, errors.Join(fmt.Errorf("no engine answers at DOCKER_HOST=%s, only at %s", wanted, taken), provider.Close())
	}
	return &engine{provider, cli}, nil
}

func (e *engine) firstImage(ctx context.Context, images []string) (string, error) {
	for _, image := range images {
		_, err := e.provider.Client().ImageInspect(ctx, image)
		if err == nil {
			return image, nil
		}
		if !errdefs.IsNotFound(err) {
			return "", fmt.Errorf("image %s: %w", image, err)
		}
	}
	return "", errNoImage
}

// chooseImage takes the first image that the engine has, else pulls the first, else takes a former default.
func (e *engine) chooseImage(ctx context.Context, a arguments) (image, lacking string, err error) {
	if image, err = e.firstImage(ctx, a.images); !errors.Is(err, errNoImage) {
		return image, "", err
	}
	lacking = strings.Join(a.images, ", ")
	if a.pull {
		if err = e.pull(ctx, a.images[0]); err == nil {
			return a.images[0], "", nil
		}
		lacking = fmt.Sprintf("%s (%v)", a.images[0], err)
	}
	if image, err = e.firstImage(ctx, a.former); !errors.Is(err, errNoImage) {
		return image, "", err
	}
	return "", lacking, nil
}

// pull uses the docker command, which knows the user's logins and fails at once without a network. testcontainers would retry for minutes.
func (e *engine) pull(ctx context.Context, image string) error {
	out, err := exec.CommandContext(ctx, e.cli, "-H", e.provider.Client().DaemonHost(), "pull", "--quiet", image).CombinedOutput()
	if err != nil {
		return fmt.Errorf("docker pull: %w: %s", err, strings.TrimSpace(string(out)))
	}
	return nil
}

// start starts the server on a free port. If another process takes the port first, it tries another one. Docker could
// choose the port itself, but might choose a different one after a restart.
func (e *engine) start(ctx context.Context, k serverConfig, image, label string) (*server, error) {
	at, err := e.findPlace(ctx)
	if err != nil {
		return nil, err
	}
	for range portAttempts {
		port, portErr := servers.FreePort() // for another machine, a guess
		if portErr != nil {
			return nil, portErr
		}
		s := &server{engine: e, config: k, image: image, place: at, port: port}
		if s.container, err = e.create(ctx, s, label); err == nil {
			return s, nil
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
		s.place.publish(s.config.port, s.port),
		testcontainers.WithWaitStrategy(answersOnPort{s}),
	)
}
