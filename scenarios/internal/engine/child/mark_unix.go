//go:build unix

package child

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
)

// mark identifies all descendants of one command, also those that have left its process group. It is a random number
// in their limit on file locks, which Linux ignores. Unlike a parent, a variable or an open file, a limit survives
// all steps by which a process becomes a daemon. The empty mark matches no process.
type mark string

// newMark has 19 digits, so no mark is a part of another.
func newMark() mark { return mark(strconv.FormatInt(1<<62+rand.Int64N(1<<61), 10)) }

func (m mark) option() string { return "--locks=" + string(m) + ":" }

// prlimit returns the tool that sets a limit and then executes a command in its own place. It returns "" if this system
// cannot set or show a mark. Setting it after the start would miss a command that forks at once.
var prlimit = sync.OnceValue(func() string {
	m := newMark()
	probe := exec.Command("prlimit", m.option(), "cat", "/proc/self/limits")
	limits, err := probe.Output()
	if err != nil || !bytes.Contains(limits, []byte(m)) {
		return ""
	}
	return probe.Path
})

// markCommand skips a command that cannot start, so that Start reports why.
func markCommand(cmd *exec.Cmd) mark {
	if prlimit() == "" || cmd.Err != nil {
		return ""
	}
	program := cmd.Path
	if cmd.Dir != "" && !filepath.IsAbs(program) {
		program = cmd.Dir + "/" + program // Join could leave a bare name, which LookPath searches in PATH
	}
	if _, err := exec.LookPath(program); err != nil {
		return ""
	}
	m := newMark()
	cmd.Args = append([]string{prlimit(), m.option(), "--", cmd.Path}, cmd.Args[1:]...)
	cmd.Path = prlimit()
	return m
}

// killAll looks again after each kill, because the process may have forked meanwhile.
func (m mark) killAll() (err error) {
	signalled := map[int]bool{}
	for foundNew := m != ""; foundNew; {
		entries, unreadable := os.ReadDir("/proc")
		if unreadable != nil {
			return unreadable
		}
		foundNew = false
		for _, entry := range entries {
			pid, notProcess := strconv.Atoi(entry.Name())
			if notProcess == nil && !signalled[pid] && m.isOn(pid) {
				signalled[pid] = true
				foundNew = true
				err = errors.Join(err, m.kill(pid))
			}
		}
	}
	return err
}

// kill checks the mark while it holds a handle, so that it spares a new process with the same id.
func (m mark) kill(pid int) error {
	p, err := os.FindProcess(pid)
	if err != nil {
		return err
	}
	defer p.Release()
	if !m.isOn(pid) {
		return nil
	}
	if err := p.Kill(); !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	return nil
}
