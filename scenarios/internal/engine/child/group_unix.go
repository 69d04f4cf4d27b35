//go:build unix

package child

import (
	"io"
	"os"
	"os/exec"
	"sync"
	"syscall"
)

// group is a process group. Its leader is a shell that kills the group when its input ends, as it does when the test is killed. While
// the leader exists, no other group can get its number.
type group struct {
	leader *exec.Cmd
	input  io.Closer
	main   *os.Process
	end    sync.Once
	mark   mark

	hasSurvivor bool // set by kill
}

// guard ignores the signals that a program may send to its own group. Its loop is [mark.killAll] for $1.
const guard = `trap '' TERM INT HUP
read _
signalled=' ' found=$1
while [ -n "$found" ]; do
	found=
	for file in $(grep -lsF "$1" /proc/[0-9]*/limits); do
		pid=${file#/proc/}
		pid=${pid%/limits}
		case $signalled in *" $pid "*) continue ;; esac
		signalled="$signalled$pid " found=yes
		kill -s KILL "$pid"
	done
done
kill -s KILL 0`

func startInGroup(cmd *exec.Cmd) (_ *group, err error) {
	g := &group{mark: markCommand(cmd)}
	g.leader = exec.Command("/bin/sh", "-c", guard, "guard", string(g.mark))
	g.leader.Env = []string{}
	g.leader.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if g.input, err = g.leader.StdinPipe(); err != nil {
		return nil, err
	}
	if err := g.leader.Start(); err != nil {
		return nil, err
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: g.leader.Process.Pid}
	if err := cmd.Start(); err != nil {
		g.kill()
		return nil, err
	}
	g.main = cmd.Process
	return g, nil
}

// terminate signals only the command itself, as a container runtime does.
func (g *group) terminate() { _ = g.main.Signal(syscall.SIGTERM) } // fails if it has ended

func (g *group) kill() {
	g.end.Do(func() {
		g.hasSurvivor = g.mark.killAll() != nil // first, because the leader takes over if the test dies

		_ = syscall.Kill(-g.leader.Process.Pid, syscall.SIGKILL) // fails only if all have ended
		if g.main != nil {
			_ = g.main.Kill() // it may have made a group of its own
		}
		_ = g.leader.Wait() // reports the signal, and closes the input
	})
}

// endedBySIGTERM also knows the status with which a shell or a runtime reports SIGTERM.
func endedBySIGTERM(s *os.ProcessState) bool {
	status, _ := s.Sys().(syscall.WaitStatus)
	diedOfSignal := status.Signaled() && status.Signal() == syscall.SIGTERM
	return diedOfSignal || s.ExitCode() == 128+int(syscall.SIGTERM)
}
