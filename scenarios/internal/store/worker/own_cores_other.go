//go:build !linux

package worker

func useOwnCores(int) (restore func()) { return func() {} }
