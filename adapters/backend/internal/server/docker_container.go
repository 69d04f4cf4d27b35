package server

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/effectonce/effectonce/adapters/backend/internal/dockerprotocol"
	"github.com/effectonce/effectonce/chaos/shortage"
)

const (
	dockerCommand = kitModule + "/adapters/backend/docker"

	// compileTimeout bounds the compiling by go run, and the pull. testcontainers takes a minute, longer if other packages compile at
	// the same time, and has to be downloaded once.
	compileTimeout = 10 * time.Minute
	// removeTimeout is longer than the command's own limits for removing its container.
	removeTimeout = 90 * time.Second

	imageRemedy  = "Pull it with docker pull, or run bash ci/image/build as root, which makes " + localImage + " without a registry, or name another image in "
	engineRemedy = "start one, set DOCKER_HOST to its socket, or set " + EnvBackend + " to dsn or process"
)

// containerServer controls a server in a container through a child process, the command docker. The child is compiled on
// first use. It removes the container when its input ends, and the kernel closes that input if this program dies.
type containerServer struct {
	name    string
	cmd     *exec.Cmd
	input   io.WriteCloser
	replies chan dockerprotocol.Reply // closed when the child has ended
	closing chan struct{}             // closed by close: replies has no reader any more
	exitErr error                     // the child's exit; read it only after replies is closed
	stderr  outputTail
	steps   *progress

	mu           sync.Mutex // held for the whole of each command
	commandsSent int
	closed       bool
}

// containerError is a failed start of a container.
type containerError struct {
	name  string
	cause error
}

func (e *containerError) Error() string {
	return fmt.Sprintf("backend: %s: docker: %v", e.name, e.cause)
}
func (e *containerError) Unwrap() error { return e.cause }

// containerFailure returns the text of an error of startInContainer, beginning with its cause.
func containerFailure(err error) string {
	text := err.Error()
	if absent, is := errors.AsType[*Absent](err); is {
		text = absent.Remedy
	}
	if failed, is := errors.AsType[*containerError](err); is {
		text = failed.cause.Error()
	}
	if cause := shortage.In(err.Error()); cause != nil {
		return cause.String() + "\n" + text
	}
	return text
}

// startInContainer starts a server in a new container.
func (by Opener) startInContainer(ctx context.Context, o Options) (*Server, error) {
	name := by.Name
	if err := checkFileDescriptors(); err != nil {
		return nil, err
	}
	goTool, err := exec.LookPath("go")
	if err != nil {
		return nil, Missing(o, name, "containers need the go command, which compiles the Docker client, and it is not in PATH")
	}
	steps := showProgress(name, "looking for an image")
	defer steps.stop()
	kit, err := kitFolder(ctx)
	if err != nil {
		return nil, &containerError{name, err}
	}
	search, err := prepareImage(ctx, o, name, kit, steps)
	if err != nil {
		return nil, err
	}
	var dsnSuffix string
	if by.DSNSuffix != nil {
		dsnSuffix, err = by.DSNSuffix()
		if err != nil {
			return nil, &containerError{name, err}
		}
	}
	steps.beginQuietly("compiling testcontainers")
	args := append([]string{"run", "-mod=readonly", "-modfile=", dockerCommand}, search.flags()...)
	if o.Fsync {
		args = append(args, "-fsync")
	}
	cmd := exec.Command(goTool, append(args, name)...)
	cmd.Dir = kit
	cmd.Env = append(slices.DeleteFunc(cmd.Environ(), isPostgresVariable), "GOWORK=off")
	c, err := startDockerCommand(name, cmd, steps)
	if err != nil {
		return nil, &containerError{name, err}
	}
	line, err := c.waitForServer(ctx, StartTimeout(o))
	switch {
	case err != nil:
		return nil, errors.Join(&containerError{name, err}, c.close())
	case line.NoEngine != "":
		return nil, errors.Join(Missing(o, name, "no Docker engine ("+line.NoEngine+"): "+engineRemedy), c.close())
	case line.NoImage != "":
		return nil, errors.Join(missingImage(o, name, line.NoImage), c.close())
	}
	line.DSN += dsnSuffix
	return c.server(line), nil
}

// isPostgresVariable matches the variables that would change how the child connects to its new Postgres.
func isPostgresVariable(entry string) bool { return strings.HasPrefix(entry, "PG") }

// prepareImage returns the search that is left for the child. If the docker command can choose and pull the image, that
// is the only one to look for.
func prepareImage(ctx context.Context, o Options, name, kit string, steps *progress) (ImageSearch, error) {
	search := o.images(name)
	search.MayPull = mayPull(o, kit)
	settings := readDockerSettings()
	if !cliMatchesTestcontainers(ctx, settings) {
		return search, nil
	}
	search.Mirror = settings.mirror
	image, whyMissing, err := search.Choose(ctx, dockerCLI{steps})
	if err != nil {
		return ImageSearch{}, &containerError{name, err}
	}
	if whyMissing != "" {
		return ImageSearch{}, missingImage(o, name, whyMissing)
	}
	return ImageSearch{Images: []string{image}}, nil
}

func missingImage(o Options, name, cause string) error {
	return Missing(o, name, cause+"\n"+imageRemedy+o.sourceOf(name).imageVariable)
}

func startDockerCommand(name string, cmd *exec.Cmd, steps *progress) (*containerServer, error) {
	c := &containerServer{name: name, cmd: cmd, steps: steps, replies: make(chan dockerprotocol.Reply), closing: make(chan struct{})}
	cmd.SysProcAttr = OwnSession()
	input, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	stderr, err := cmd.StderrPipe() // for a plain writer, exec would start a goroutine outside untilClosed
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	c.input = input
	stderrEnded := make(chan struct{})
	go untilClosed(func() {
		defer close(stderrEnded)
		_, _ = io.Copy(&c.stderr, stderr)
	})
	go untilClosed(func() { c.listen(output, stderrEnded) })
	return c, nil
}

func (c *containerServer) listen(output io.Reader, stderrEnded <-chan struct{}) {
	defer close(c.replies)
	lines := json.NewDecoder(output)
	for {
		var line dockerprotocol.Reply
		if err := lines.Decode(&line); err != nil {
			break // the end of the output, or text that is no Reply; the exit status and stderr explain it
		}
		switch {
		case line.Step != "":
			c.steps.begin(line.Step)
		case line.Progress != "":
			c.steps.advance(line.Progress)
		case line.Warning != "":
			warn(line.Warning)
		default:
			select {
			case c.replies <- line:
			case <-c.closing:
			}
		}
	}
	_, _ = io.Copy(io.Discard, output) // keep reading: a child that is blocked in a write cannot exit
	<-stderrEnded
	c.exitErr = c.cmd.Wait()
}

// waitForServer waits until the server answers. Compiling and pulling have a timeout of their own.
func (c *containerServer) waitForServer(ctx context.Context, timeout time.Duration) (dockerprotocol.Reply, error) {
	compiling, cancel := context.WithTimeout(ctx, compileTimeout)
	defer cancel()
	line, err := c.awaitReply(compiling, 0)
	switch {
	case err != nil:
		return dockerprotocol.Reply{}, fmt.Errorf("%s: %w", c.steps.current(), err)
	case !line.Started:
		return line, replyError(line)
	}
	starting, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	line, err = c.awaitReply(starting, 0)
	if err != nil {
		return dockerprotocol.Reply{}, fmt.Errorf("%s: %w", c.steps.current(), err)
	}
	return line, replyError(line)
}

func replyError(line dockerprotocol.Reply) error {
	if line.Error == "" {
		return nil
	}
	return errors.New(line.Error)
}

// awaitReply returns the answer to a command. It skips late answers to earlier commands whose callers gave up.
func (c *containerServer) awaitReply(ctx context.Context, order int) (dockerprotocol.Reply, error) {
	for {
		select {
		case line, ok := <-c.replies:
			if !ok {
				return dockerprotocol.Reply{}, fmt.Errorf("the docker command ended: %v%s", c.exitErr, c.stderr.String())
			}
			if line.Command == order {
				return line, nil
			}
		case <-ctx.Done():
			return dockerprotocol.Reply{}, ctx.Err()
		}
	}
}

// commandFunc returns the function for a field of Server that sends this command.
func (c *containerServer) commandFunc(word string) func(context.Context) error {
	return func(ctx context.Context) error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if err := c.send(ctx, word); err != nil {
			return fmt.Errorf("backend: %s: %s: %w", c.name, word, err)
		}
		return nil
	}
}

func (c *containerServer) send(ctx context.Context, word string) error {
	if c.closed {
		return errors.New("the server was closed")
	}
	c.commandsSent++
	if _, err := io.WriteString(c.input, word+"\n"); err != nil {
		return err
	}
	line, err := c.awaitReply(ctx, c.commandsSent)
	return errors.Join(err, replyError(line))
}

// close makes the child remove its container, and waits until the child has exited.
func (c *containerServer) close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	close(c.closing)
	_ = c.input.Close() // an error means that the child has exited already
	late := time.NewTimer(removeTimeout)
	defer late.Stop()
	for {
		select {
		case _, open := <-c.replies:
			if open {
				continue
			}
			if c.exitErr != nil {
				return fmt.Errorf("backend: %s: docker: close: %w%s", c.name, c.exitErr, c.stderr.String())
			}
			return nil
		case <-late.C:
			return fmt.Errorf("backend: %s: docker: close: still running after %v%s", c.name, removeTimeout, c.stderr.String())
		}
	}
}

func (c *containerServer) server(line dockerprotocol.Reply) *Server {
	return &Server{
		Name: c.name, Kind: KindDocker, Addr: line.Addr, Description: line.Description, Version: line.Version, dsn: line.DSN,
		Kill: c.commandFunc(dockerprotocol.Kill), Restart: c.commandFunc(dockerprotocol.Restart), Pause: c.commandFunc(dockerprotocol.Pause), Resume: c.commandFunc(dockerprotocol.Resume),
		close: c.close,
	}
}

// outputTail keeps the last part of what is written to it.
type outputTail struct {
	mu   sync.Mutex
	text []byte
}

func (t *outputTail) Write(p []byte) (int, error) {
	const most = 2048
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = append(t.text, p...)
	t.text = t.text[max(0, len(t.text)-most):]
	return len(p), nil
}

// String formats the text as the end of an error message.
func (t *outputTail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(bytes.TrimSpace(t.text)) == 0 {
		return ""
	}
	return "; its output:\n" + string(bytes.TrimSpace(t.text))
}
