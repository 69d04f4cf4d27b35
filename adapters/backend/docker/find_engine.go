package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/log"
)

const engineTimeout = 10 * time.Second // for an engine to answer a ping

// engine is a Docker engine that answers.
type engine struct {
	provider *testcontainers.DockerProvider
	warning  string // set if this is not the engine of the user's Docker context
}

// findEngine connects to the Docker engine that testcontainers is configured for, or else to that of the Docker context. Every
// problem with the engine is reported as "no engine".
func findEngine(ctx context.Context) (*engine, error) {
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	contextName, err := adoptContext(ctx)
	if err != nil {
		return nil, err
	}
	wanted := os.Getenv("DOCKER_HOST")
	problem := "no engine answers at DOCKER_HOST=" + wanted
	if contextName != "" {
		problem = fmt.Sprintf("testcontainers cannot reach the Docker context %s at %s", contextName, wanted)
	}
	provider, err := connect(ctx)
	switch {
	case err != nil && wanted != "":
		return nil, fmt.Errorf("%s: %w", problem, err)
	case err != nil:
		return nil, err
	}
	// If no engine answers at DOCKER_HOST, testcontainers silently tries the default addresses.
	actual := provider.Client().DaemonHost()
	switch {
	case wanted == "" || wanted == actual:
		return &engine{provider: provider}, nil
	case contextName != "":
		return &engine{provider: provider, warning: problem + ", and uses " + actual}, nil
	}
	return nil, errors.Join(fmt.Errorf("%s, only at %s", problem, actual), provider.Close())
}

func connect(ctx context.Context) (provider *testcontainers.DockerProvider, err error) {
	// testcontainers panics if it finds no engine at all.
	defer func() {
		if p := recover(); p != nil {
			provider, err = nil, fmt.Errorf("%v", p)
		}
	}()
	provider, err = testcontainers.NewDockerProvider(testcontainers.WithLogger(log.NewNoopLogger()))
	if err != nil {
		return nil, err
	}
	if err := provider.Health(ctx); err != nil {
		return nil, errors.Join(err, provider.Close())
	}
	return provider, nil
}

// dockerContext is a part of the output of docker context inspect.
type dockerContext struct {
	Name      string
	Endpoints struct {
		Docker struct {
			Host          string
			SkipTLSVerify bool
		}
	}
	TLSMaterial struct{ Docker []string }
	Storage     struct{ TLSPath string }
}

// adoptContext copies the user's Docker context into the environment, because testcontainers reads no context. It returns the
// context's name, or "" if there is none or the user has named an engine in another way.
func adoptContext(ctx context.Context) (name string, err error) {
	config := testcontainers.ReadConfig().Config
	engineIsNamed := os.Getenv("DOCKER_HOST") != "" || config.Host != "" || config.TestcontainersHost != ""
	if engineIsNamed {
		return "", nil
	}
	c, found := currentContext(ctx)
	if !found {
		return "", nil
	}
	endpoint := c.Endpoints.Docker
	err = os.Setenv("DOCKER_HOST", endpoint.Host)
	if len(c.TLSMaterial.Docker) == 0 {
		return c.Name, err
	}
	verify := "1"
	if endpoint.SkipTLSVerify {
		verify = ""
	}
	certificates := filepath.Join(c.Storage.TLSPath, "docker")
	err = errors.Join(err, os.Setenv("DOCKER_CERT_PATH", certificates), os.Setenv("DOCKER_TLS_VERIFY", verify))
	return c.Name, err
}

// currentContext returns the user's Docker context, unless that is the default one. It finds none if the docker command
// is missing, or is Podman under that name.
func currentContext(ctx context.Context) (c dockerContext, found bool) {
	out, err := exec.CommandContext(ctx, "docker", "context", "inspect", "--format", "{{json .}}").Output()
	if err != nil || json.Unmarshal(out, &c) != nil {
		return dockerContext{}, false
	}
	return c, c.Name != "default" && c.Endpoints.Docker.Host != ""
}
