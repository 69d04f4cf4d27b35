package worker

import (
	"os/exec"
	"syscall"
)

// dieWithParent makes the kernel kill the process when its parent is gone. A stalled process would not notice that its
// pipe has ended.
func dieWithParent(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
