//go:build unix

package shortage

import (
	"os/exec"
	"syscall"
)

// RemoveAtExit starts a shell that removes the folder when its input ends. The kernel ends that input with this process, even
// after kill -9. The returned function ends it now. Without a shell, only the caller removes the folder.
func RemoveAtExit(folder string) (removeNow func()) {
	const script = `trap '' HUP INT TERM; read -r _; command -p rm -rf -- "$1"`
	cmd := exec.Command("/bin/sh", "-c", script, "effectonce-cleanup", folder)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // survives a signal to the process group
	input, err := cmd.StdinPipe()
	if err != nil {
		return func() {}
	}
	if err := cmd.Start(); err != nil {
		return func() {}
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = cmd.Wait() // also keeps the garbage collector from closing the input
	}()
	return func() {
		_ = input.Close()
		<-done
	}
}
