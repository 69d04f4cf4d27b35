package config

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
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

// PrepareWorkers finds out how a worker process starts. It returns an error if this harness cannot have any. inTest says
// that the program is a test binary.
func (c *Config) PrepareWorkers(t target.Target, inTest bool) error {
	if c.Workers != Processes || c.History != "" {
		return nil
	}
	if t.Process == nil {
		return fmt.Errorf("scenarios: harness %q: EFFECTONCE_WORKERS asks for worker processes; set Process, so that they find the server", t.Name)
	}
	if err := worker.ProcessesSupported(); err != nil {
		return fmt.Errorf("scenarios: harness %q: EFFECTONCE_WORKERS asks for worker processes: %w", t.Name, err)
	}
	switch {
	case t.Process.Args != nil:
		c.WorkerArgs = t.Process.Args
	case c.Test != "":
		c.WorkerArgs = argsOfTest(c.Test)
	case inTest:
		return fmt.Errorf("scenarios: harness %q: Explore does not know which test calls it: set Process.Args to the arguments that run only that test", t.Name)
	default:
		c.WorkerArgs = os.Args[1:]
	}
	return nil
}

// argsOfTest run one test alone in this test binary, with the test's own flags as they were given. The worker has no
// timeout, because it ends with its parent.
func argsOfTest(name string) []string {
	args := []string{"-test.run=" + RunPattern(name), "-test.timeout=0"}
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") {
			args = append(args, "-"+f.Name+"="+f.Value.String())
		}
	})
	return append(args, flag.Args()...)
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
