package config

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// WorkerKind is how a worker of a concurrent plan runs.
type WorkerKind string

// The kinds.
const (
	Goroutines WorkerKind = "goroutine" // the default
	Processes  WorkerKind = "process"   // a process for each worker, which a crash kills with SIGKILL
)

// SetWorkers refuses an unknown kind. name is what the user has set.
func (c *Config) SetWorkers(name, value string) {
	switch kind := WorkerKind(value); kind {
	case Goroutines, Processes:
		c.Workers = kind
	default:
		c.fail(fmt.Errorf("%s is %q; it must be %q or %q", name, value, Goroutines, Processes))
	}
}

// RunPattern is the value of go test's -run that selects one test.
func RunPattern(test string) string {
	parts := strings.Split(test, "/")
	for i, p := range parts {
		parts[i] = "^" + regexp.QuoteMeta(p) + "$"
	}
	return strings.Join(parts, "/")
}

// WorkersVariable is what a shell command must set so that a plan runs with the same kind of workers.
func (c *Config) WorkersVariable(tier plan.Tier) string {
	if c.Workers == Processes && tier == plan.Concurrent {
		return envPrefix + "WORKERS=" + string(Processes) + " "
	}
	return ""
}
