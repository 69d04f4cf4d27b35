package server

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"
)

// registryTimeout bounds the wait for a registry's first answer. The engine gives up after 15 s if it gets no connection,
// and its error says more. But it waits for ever for a manifest.
const registryTimeout = 20 * time.Second

// dockerCLI is an [ImageStore] that runs the user's docker command. It shows within seconds that no image can be had,
// whereas testcontainers takes a minute or two to compile.
type dockerCLI struct{ steps *progress }

// cliMatchesTestcontainers reports whether the docker command works, with the engine, the mirror and the logins that
// testcontainers would use.
func cliMatchesTestcontainers(ctx context.Context, p properties) bool {
	if len(p.hosts()) > 0 || p.needsParser() {
		return false
	}
	if os.Getenv("DOCKER_AUTH_CONFIG") != "" {
		return false // only the newest docker commands read these logins
	}
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	host, err := exec.CommandContext(ctx, "docker", "context", "inspect", "--format", "{{.Endpoints.docker.Host}}").Output()
	if err != nil {
		return false
	}
	if strings.TrimSpace(string(host)) == "" {
		return false // Podman under this name has no contexts. Its command refuses short names, which its socket accepts
	}
	if strings.HasPrefix(string(host), "ssh://") {
		return false // testcontainers goes on to the default sockets
	}
	return exec.CommandContext(ctx, "docker", "version").Run() == nil
}

// Has implements [ImageStore].
func (dockerCLI) Has(ctx context.Context, image string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	err := exec.CommandContext(ctx, "docker", "image", "inspect", "--", image).Run()
	if _, refused := errors.AsType[*exec.ExitError](err); refused {
		return false, ctx.Err()
	}
	return err == nil, err
}

// Pull implements [ImageStore].
func (d dockerCLI) Pull(ctx context.Context, image string) error {
	d.steps.begin("pulling " + image)
	ctx, cancel := context.WithTimeout(ctx, compileTimeout)
	defer cancel()
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	silence := time.AfterFunc(registryTimeout, func() {
		giveUp(fmt.Errorf("the registry did not answer within %v", registryTimeout))
	})
	defer silence.Stop()

	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, "docker", "pull", "--", image)
	cmd.Stderr = &stderr
	cmd.WaitDelay = time.Second // a credential helper can outlive the command, and keep stderr open
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "Using default tag") {
			continue // the command prints that before it asks the engine
		}
		silence.Stop()
		d.steps.advance(lines.Text())
	}
	err = cmd.Wait()
	if err == nil || errors.Is(err, exec.ErrWaitDelay) {
		return nil
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return errors.New(cmp.Or(strings.TrimSpace(stderr.String()), err.Error()))
}
