//go:build unix

package worker

import (
	"fmt"
	"syscall"
)

// ProcessesSupported returns an error if this system cannot run worker processes.
func ProcessesSupported() error { return nil }

// Stall stops the process as SIGSTOP does. Its leases run on and its connections stay open.
func (c *Process) Stall() error {
	c.stalled.Store(true)
	if err := c.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		return fmt.Errorf("worker: stop process w%d: %w", c.worker, err)
	}
	return nil
}

// Resume continues a stalled process.
func (c *Process) Resume() error {
	if err := c.cmd.Process.Signal(syscall.SIGCONT); err != nil {
		return fmt.Errorf("worker: resume process w%d: %w", c.worker, err)
	}
	c.stalled.Store(false)
	return nil
}
