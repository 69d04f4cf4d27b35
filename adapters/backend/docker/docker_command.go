// Command docker runs one server in a container, and kills, restarts, pauses or resumes it on command. Package backend
// starts it with go run. Package dockerprotocol describes the messages between the two.
//
//	docker [-fsync] [-pull] -images NAME,NAME postgres|redis|mariadb|rabbitmq
//
// It uses the first of these images that the Docker engine has. If it has none, -pull pulls the first.
// Each name gets the prefix of a mirror, if testcontainers is configured with one.
// If the engine is on this machine, the container's port is published on loopback only.
//
// At the end of standard input, which is also the end of the parent process, it removes the container and its volumes. If
// this program is killed, its cleanup process removes them.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"time"

	"github.com/testcontainers/testcontainers-go/log"

	"github.com/effectonce/effectonce/adapters/backend/internal/dockerprotocol"
	servers "github.com/effectonce/effectonce/adapters/backend/internal/server"
)

// commandTimeout bounds one command. It is long because a Postgres that was killed replays its log before it answers.
const commandTimeout = time.Minute

func main() {
	os.Exit(command(os.Args[1:], configure()))
}

func command(args []string, prefix servers.Mirror) int {
	var err error
	if label := os.Getenv(cleanupVariable); label != "" {
		err = cleanUp(label, os.Stdin)
	} else {
		err = run(args, prefix, os.Stdin, os.Stdout)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

// configure changes global settings of testcontainers, which reads them only once.
func configure() servers.Mirror {
	// Ryuk, the reaper of testcontainers, needs an image of its own and cleans up late. The cleanup process replaces it.
	os.Setenv("TESTCONTAINERS_RYUK_DISABLED", "true")
	log.SetDefault(log.NewNoopLogger())
	return takeOverMirror()
}

// arguments are the parsed command line, and the mirror of the environment.
type arguments struct {
	fsync  bool
	pull   bool
	images []string
	server string
	mirror servers.Mirror
}

func parseArguments(args []string) (arguments, error) {
	var a arguments
	flags := flag.NewFlagSet("docker", flag.ContinueOnError)
	flags.BoolVar(&a.fsync, "fsync", false, "write through to the disk")
	flags.BoolVar(&a.pull, "pull", false, "pull the first image if the engine has none")
	images := flags.String("images", "", "the images to take, the first that is there; separated by commas")
	if err := flags.Parse(args); err != nil {
		return arguments{}, fmt.Errorf("docker: %w", err)
	}
	if *images == "" || flags.NArg() != 1 {
		return arguments{}, fmt.Errorf("docker: arguments %q: expected -images NAME,NAME and one server", args)
	}
	a.images, a.server = strings.Split(*images, ","), flags.Arg(0)
	return a, nil
}

// run starts the server and executes commands until the input ends.
func run(args []string, prefix servers.Mirror, commands io.Reader, answers io.Writer) error {
	a, err := parseArguments(args)
	if err != nil {
		return err
	}
	a.mirror = prefix
	kind, err := configFor(a)
	if err != nil {
		return err
	}
	if runtime.GOOS == "windows" {
		signal.Notify(make(chan os.Signal, 1), os.Interrupt) // Ctrl-C ends the test, which ends the input
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	lines := make(chan string)
	go func() {
		defer close(lines)
		defer cancel() // the parent is gone: give up a start that is still in progress
		for scanner := bufio.NewScanner(commands); scanner.Scan(); {
			lines <- scanner.Text()
		}
	}()
	out := json.NewEncoder(answers)
	serveErr := serve(ctx, kind, a, lines, out)
	for range lines { // wait until the parent has read the error and closes the input
	}
	return serveErr
}

// serve starts the server, reports it, and executes commands.
func serve(ctx context.Context, k serverConfig, a arguments, commands <-chan string, out *json.Encoder) (err error) {
	notify := func(note dockerprotocol.Reply) { _ = out.Encode(note) } // the next answer fails in the same way
	e, err := findEngine(ctx)
	if err != nil {
		return out.Encode(dockerprotocol.Reply{NoEngine: err.Error()})
	}
	defer e.provider.Close()
	if e.warning != "" {
		notify(dockerprotocol.Reply{Warning: e.warning})
	}
	image, whyMissing, err := e.chooseImage(ctx, a, notify)
	if whyMissing != "" {
		return out.Encode(dockerprotocol.Reply{NoImage: whyMissing})
	}
	if err != nil {
		return out.Encode(dockerprotocol.Reply{Error: err.Error()})
	}
	program, err := e.programOf(ctx, image)
	if err != nil {
		return out.Encode(dockerprotocol.Reply{Error: err.Error()})
	}
	if program == "mysqld" && k.name == "mariadb" {
		k = withMysqld(k)
	}
	notify(dockerprotocol.Reply{Step: "starting a container of " + image})
	if err := out.Encode(dockerprotocol.Reply{Started: true}); err != nil {
		return fmt.Errorf("docker: %w", err)
	}
	w, err := startCleanupProcess(e)
	if err != nil {
		return out.Encode(dockerprotocol.Reply{Error: err.Error()})
	}
	s, err := e.start(ctx, k, image, w.label)
	// The engine may still be creating a container if the start was cancelled.
	defer func() { err = errors.Join(err, w.finish(ctx.Err() == nil || s != nil)) }()
	if err != nil {
		return out.Encode(dockerprotocol.Reply{Error: fmt.Sprintf("a container of %s did not start: %v", image, err)})
	}
	if err := out.Encode(s.startedReply()); err != nil {
		return fmt.Errorf("docker: %w", err)
	}
	return s.runCommands(commands, out)
}

// runCommands executes commands until the input ends.
func (s *server) runCommands(commands <-chan string, out *json.Encoder) error {
	n := 0
	for command := range commands {
		n++
		answer := dockerprotocol.Reply{Command: n}
		if err := s.runCommand(command); err != nil {
			answer.Error = err.Error()
		}
		if err := out.Encode(answer); err != nil {
			return fmt.Errorf("docker: %w", err)
		}
	}
	return nil
}

func (s *server) runCommand(command string) error {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	switch command {
	case dockerprotocol.Kill:
		return s.kill(ctx)
	case dockerprotocol.Restart:
		return s.restart(ctx)
	case dockerprotocol.Pause:
		return s.pause(ctx)
	case dockerprotocol.Resume:
		return s.resume(ctx)
	}
	return fmt.Errorf("unknown command %q", command)
}
