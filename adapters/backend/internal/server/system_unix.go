//go:build unix

package server

import "syscall"

const (
	canStartProcesses = true
	pauseSignal       = syscall.SIGSTOP
	resumeSignal      = syscall.SIGCONT
)

type credential = syscall.Credential

func sessionOf(cred *credential) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setsid: true, Credential: cred}
}

func sendSignal(pid int, sig syscall.Signal) error { return syscall.Kill(pid, sig) }
