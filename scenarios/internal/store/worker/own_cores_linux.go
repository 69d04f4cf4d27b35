package worker

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// useOwnCores keeps the calling goroutine on every second core, until restore. A busy Linux wakes a thread on the core of its waker,
// so workers 1 and 2 would otherwise take turns there.
func useOwnCores(worker int) (restore func()) {
	runtime.LockOSThread()
	var allowed, own unix.CPUSet
	if unix.SchedGetaffinity(0, &allowed) != nil {
		return runtime.UnlockOSThread
	}
	seen := 0
	for cpu := 0; seen < allowed.Count(); cpu++ {
		if !allowed.IsSet(cpu) {
			continue
		}
		seen++
		if seen%2 == worker%2 {
			own.Set(cpu)
		}
	}
	if unix.SchedSetaffinity(0, &own) != nil {
		return runtime.UnlockOSThread
	}
	return func() {
		if unix.SchedSetaffinity(0, &allowed) == nil { // else the thread ends with its goroutine
			runtime.UnlockOSThread()
		}
	}
}
