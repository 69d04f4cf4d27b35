// Package child runs a command of the team as a part of an instance. It kills all that the command has started,
// or says that it could not.
package child

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
)

// Command is what runs.
type Command struct {
	Args, Env []string
	Dir       string
	// EndsBySIGTERM says that death by that signal, or its exit status, is an orderly end.
	EndsBySIGTERM bool
}

// Cmd prepares the command. Of the test's variables, it inherits only a few.
func (c Command) Cmd(ctx context.Context) (*exec.Cmd, error) {
	if len(c.Args) == 0 {
		return nil, errors.New("its Args are empty")
	}
	cmd := exec.CommandContext(ctx, c.Args[0], c.Args[1:]...)
	cmd.Dir = c.Dir
	cmd.Env = []string{} // with nil, the command would inherit all variables
	for _, name := range []string{"PATH", "HOME", "TMPDIR", "LANG", "LC_ALL", "TZ"} {
		if value, isSet := os.LookupEnv(name); isSet {
			cmd.Env = append(cmd.Env, name+"="+value)
		}
	}
	for i, variable := range c.Env {
		if strings.Index(variable, "=") < 1 {
			return nil, fmt.Errorf("its Env[%d] is not NAME=value", i)
		}
	}
	cmd.Env = append(cmd.Env, c.Env...)
	secrets.KnowEnvironment(c.Env)
	return cmd, nil
}

const (
	// shutdownTimeout is below the time that the executors give a program after its context has ended.
	shutdownTimeout = 4 * time.Second
	// deathTimeout is how long the kit waits to see whether a signal or a broken connection was the end of a process.
	deathTimeout = 50 * time.Millisecond
)

// Process implements [instance.Process].
type Process struct {
	name    string
	worker  *instance.Host
	witness *interference.Witness
	group   *group
	output  *tail

	gone    chan struct{} // closed when the process has ended, after exit is set
	settled chan struct{} // closed when its instance knows that
	exit    error

	isKilled, isTerminated, hasExited atomic.Bool
	terminate                         sync.Once
}

// Start returns a process that has ended with an error if the command cannot start. With endsInstance false, an exit with a status is
// left to the caller.
func Start(ctx context.Context, c Command, endsInstance bool) *Process {
	p := &Process{
		name: strings.Join(c.Args, " "), worker: instance.HostOf(ctx), witness: interference.Of(ctx), output: &tail{},
		gone: make(chan struct{}), settled: make(chan struct{}),
	}
	cmd, err := p.start(c)
	if err != nil {
		p.exit = fmt.Errorf("the command %q cannot start: %w", p.name, err)
		close(p.gone)
		close(p.settled)
		return p
	}
	activity.Of(ctx).CountStart()
	p.witness.Prints(p.Excerpt, false)
	go p.wait(cmd, c.EndsBySIGTERM, endsInstance)
	return p
}

func (p *Process) start(c Command) (*exec.Cmd, error) {
	if p.worker == nil {
		return nil, errors.New("its context is not a worker's; pass the one that Database.Service or the loop has got")
	}
	cmd, err := c.Cmd(context.Background())
	if err != nil {
		return nil, err
	}
	printed, err := p.output.open()
	if err != nil {
		return nil, err
	}
	defer printed.Close()
	cmd.Stdout, cmd.Stderr = printed, printed
	p.group, err = startInGroup(cmd)
	return cmd, err
}

func (p *Process) wait(cmd *exec.Cmd, endsBySIGTERM, endsInstance bool) {
	defer close(p.settled)
	err := cmd.Wait()
	p.hasExited.Store(true)
	p.killRest()
	p.exit = fmt.Errorf("the command %q has ended: %v", p.name, cmd.ProcessState)
	close(p.gone)
	if p.isKilled.Load() {
		return
	}
	wasAsked := p.isTerminated.Load()
	if !wasAsked {
		p.witness.Prints(p.Excerpt, true)
	}
	bySIGTERM := endedBySIGTERM(cmd.ProcessState)
	switch {
	case wasAsked && bySIGTERM && !endsBySIGTERM:
		p.witness.Hides("an orderly shutdown, because the process dies of SIGTERM or exits with 143; the kit took that for a crash. " +
			"If that is its orderly end, set Command.EndsBySIGTERM")
		p.worker.Crashed()
	case wasAsked && !bySIGTERM && !cmd.ProcessState.Exited():
		p.witness.Hides("an orderly shutdown, because the process takes more than " + shutdownTimeout.String() + " for it; the kit took that for a crash")
		p.worker.Crashed()
	case !endsInstance: // the exit is left to the caller of Start
	case wasAsked && (err == nil || bySIGTERM):
		p.worker.Exited()
	default:
		p.worker.Crashed()
	}
}

// killRest ends what the command has left behind.
func (p *Process) killRest() {
	p.group.kill()
	isHeld := p.output.close()
	if isHeld || p.group.hasSurvivor {
		p.witness.Lacks("the kit could not kill a process that the command has started, so a crash may have missed it, " +
			"and it may still run. Start the service itself, in the foreground and as the user of the test")
	}
}

// Join makes the process a part of its instance. as is the process itself, or a [Server] around it.
func (p *Process) Join(as instance.Process) {
	if p.worker != nil {
		p.worker.Add(as)
	}
}

// Ready implements [instance.Process] for a process without a port.
func (p *Process) Ready(context.Context) error {
	select {
	case <-p.gone:
		return p.exit
	default:
		return nil
	}
}

// Run waits for the end of the process, and asks for it when the context ends.
func (p *Process) Run(ctx context.Context) error {
	defer context.AfterFunc(ctx, p.Terminate)()
	<-p.settled
	return p.exit
}

// Terminate implements [instance.Process]. It gives the process a moment, so that the signal comes before the kit's next step.
func (p *Process) Terminate() {
	p.terminate.Do(func() {
		if p.group == nil {
			return
		}
		p.isTerminated.Store(true)
		p.group.terminate()
		time.AfterFunc(shutdownTimeout, p.group.kill) // as a supervisor does
		p.awaitDeath()
	})
}

// awaitDeath does not count the time that it takes to kill the descendants of a dead process.
func (p *Process) awaitDeath() {
	p.awaitSettled()
	if p.hasExited.Load() {
		<-p.gone
		p.awaitSettled()
	}
}

func (p *Process) awaitSettled() {
	select {
	case <-p.settled:
	case <-time.After(deathTimeout):
	}
}

// Kill implements [instance.Process].
func (p *Process) Kill() {
	p.isKilled.Store(true)
	if p.group != nil {
		p.group.kill()
	}
	<-p.gone
}

// IsIdle implements [instance.Process]. Nobody knows what a process without a port is doing.
func (p *Process) IsIdle() bool { return false }

// HasPort implements [instance.Process].
func (*Process) HasPort() bool { return false }

// Origin implements [instance.Process].
func (p *Process) Origin(from, to int) instance.Origin {
	if p.group == nil {
		return instance.UnknownOrigin
	}
	return p.group.origin(from, to)
}

// Output implements [instance.Process].
func (p *Process) Output() string { return p.titled(p.output.last(keptLines)) }

// Excerpt is the part of the output that fits into an error.
func (p *Process) Excerpt() string { return p.titled(p.output.last(shownLines)) }

func (p *Process) titled(text string) string {
	if text == "" {
		return secrets.Hide(p.name) + " has printed nothing."
	}
	return secrets.Hide(p.name+" has printed:\n"+text) + "\n"
}
