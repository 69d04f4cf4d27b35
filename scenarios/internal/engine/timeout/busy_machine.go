package timeout

import (
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
)

// MachineIsBusy reports whether every processor has work. Then nobody can tell whether a store is slow or has to wait for its
// turn. A machine with neither /proc nor ps counts as idle.
func MachineIsBusy() bool {
	return countRunnable("/proc/loadavg") >= max(2, runtime.NumCPU()) // the count includes its own reader
}

// countRunnable returns the number of threads that can run now. A load average would include the test's own work of the last minute.
func countRunnable(loadFile string) int {
	text, err := os.ReadFile(loadFile) // such as "0.20 0.18 0.12 1/80 11206": 1 of 80 threads can run
	fields := strings.Fields(string(text))
	if err != nil || len(fields) < 4 {
		return countRunnableProcesses()
	}
	n, _ := strconv.Atoi(strings.Split(fields[3], "/")[0]) // 0 if it is no number
	return n
}

// countRunnableProcesses is for macOS. It counts a process once, however many of its threads can run.
func countRunnableProcesses() (n int) {
	states, _ := exec.Command("ps", "-A", "-o", "state=").Output() // empty without ps
	for state := range strings.FieldsSeq(string(states)) {
		if strings.HasPrefix(state, "R") {
			n++
		}
	}
	return n
}
