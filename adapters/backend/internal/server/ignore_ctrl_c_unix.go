//go:build unix

package server

import "syscall"

// OwnSession starts a child in a session of its own. Ctrl-C then reaches only this program, which stops its servers
// itself.
func OwnSession() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }
