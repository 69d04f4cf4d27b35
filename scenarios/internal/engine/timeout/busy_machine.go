package timeout

import (
	"os"
	"runtime"
	"strconv"
	"strings"
)

// MachineIsBusy reports whether every processor has work. Then nobody can tell whether a store is slow or has to wait for its
// turn. Only Linux answers the question; elsewhere the machine counts as idle.
func MachineIsBusy() bool {
	text, err := os.ReadFile("/proc/loadavg") // such as "0.20 0.18 0.12 1/80 11206": 1 of 80 threads can run
	fields := strings.Fields(string(text))
	if err != nil || len(fields) < 4 {
		return false
	}
	n, err := strconv.Atoi(strings.Split(fields[3], "/")[0])
	return err == nil && n >= max(2, runtime.NumCPU()) // one of them reads this file
}
