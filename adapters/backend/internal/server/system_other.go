//go:build !unix

package server

import (
	"errors"
	"syscall"
)

// Killing a server with all its descendants needs a Unix shell and signals.
const (
	canStartProcesses         = false
	pauseSignal, resumeSignal = 0, 0
)

type credential struct{ Uid, Gid uint32 }

// sessionOf returns nil, because only Unix has sessions.
func sessionOf(*credential) *syscall.SysProcAttr { return nil }

func sendSignal(int, syscall.Signal) error { return errors.ErrUnsupported }
