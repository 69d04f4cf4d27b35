package intime

import (
	"os"
	"os/exec"
	"runtime"
	"runtime/metrics"
	"strconv"
	"strings"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// MachineIsBusy reports whether work queues for a processor at this moment, in this process or on the machine. It counts that work
// and times nothing, because an idle machine can have late timers, too. Without /proc and ps, it sees only this process.
func MachineIsBusy() bool {
	if countQueuedGoroutines() >= runtime.GOMAXPROCS(0) {
		return true
	}
	return countRunnable("/proc/loadavg") > runtime.NumCPU() // the count includes its own reader
}

// staysBusy tells lasting load from a burst, such as the kit's own plans make.
func staysBusy(isBusy func() bool) bool {
	const looks, mostIdle = 10, 2
	idle := 0
	for range looks {
		if !isBusy() {
			idle++
		}
		if idle > mostIdle {
			return false
		}
		time.Sleep(timeout.CheckEvery)
	}
	return true
}

func countQueuedGoroutines() int {
	samples := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(samples)
	if samples[0].Value.Kind() != metrics.KindUint64 {
		return 0 // a later Go may drop the metric
	}
	return int(samples[0].Value.Uint64())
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
