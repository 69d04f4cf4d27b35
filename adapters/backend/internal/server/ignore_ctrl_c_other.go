//go:build !unix

package server

import "syscall"

// OwnSession returns nil, because only Unix has sessions.
func OwnSession() *syscall.SysProcAttr { return nil }
