//go:build !linux

package worker

import "os/exec"

// dieWithParent does nothing here. The process ends when its pipe ends; a stalled process notices that only after it
// continues.
func dieWithParent(*exec.Cmd) {}
