package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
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
func cliMatchesTestcontainers(ctx context.Context, settings dockerSettings) bool {
	if len(settings.hosts) > 0 {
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
	return d.pull(ctx, image, registryTimeout)
}

func (d dockerCLI) pull(ctx context.Context, image string, answerTimeout time.Duration) error {
	d.steps.begin("pulling " + image)
	ctx, cancel := context.WithTimeout(ctx, compileTimeout)
	defer cancel()
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	silence := time.AfterFunc(answerTimeout, func() {
		giveUp(fmt.Errorf("the registry did not answer within %v", answerTimeout))
	})
	defer silence.Stop()

	advance := func(line string) {
		if showsAnswer(line) {
			silence.Stop()
			d.steps.advance(line)
		}
	}
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, "docker", "pull", "--", image)
	cmd.Stdout = &lineWriter{each: advance}
	cmd.Stderr = io.MultiWriter(&stderr, &lineWriter{each: advance}) // Podman shows its progress there
	cmd.WaitDelay = time.Second                                      // a credential helper can outlive the command, and keep stderr open
	err := cmd.Run()
	if err == nil || errors.Is(err, exec.ErrWaitDelay) {
		return nil
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return errors.New(cmp.Or(strings.TrimSpace(stderr.String()), err.Error()))
}

// showsAnswer is false for the lines that Docker and Podman print before a registry has answered.
func showsAnswer(line string) bool {
	early := []string{"Using default tag", "Emulate Docker CLI", "Resolved ", "Resolving ", "Trying to pull", "WARN", "time="}
	return line != "" && !slices.ContainsFunc(early, func(prefix string) bool { return strings.HasPrefix(line, prefix) })
}

type lineWriter struct {
	each func(line string)
	rest string
}

func (w *lineWriter) Write(p []byte) (int, error) {
	w.rest += string(p)
	for {
		end := strings.IndexAny(w.rest, "\r\n")
		if end < 0 {
			return len(p), nil
		}
		w.each(w.rest[:end])
		w.rest = w.rest[end+1:]
	}
}
