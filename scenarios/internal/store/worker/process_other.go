//go:build !unix

package worker

func ProcessesSupported() error { return errNoProcesses }

func (c *Process) Stall() error { return errNoProcesses }

func (c *Process) Resume() error { return errNoProcesses }
