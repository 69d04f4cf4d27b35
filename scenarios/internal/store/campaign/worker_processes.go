package campaign

import (
	"flag"
	"fmt"
	"os"
	"strings"

	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// PrepareWorkers finds out how a worker process starts. It returns an error if this harness cannot have any. inTest says
// that the program is a test binary.
func PrepareWorkers(c *config.Config, t target.Target, inTest bool) error {
	if c.Workers != config.Processes || c.History != "" {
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
	args := []string{"-test.run=" + config.RunPattern(name), "-test.timeout=0"}
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") {
			args = append(args, "-"+f.Name+"="+f.Value.String())
		}
	})
	return append(args, flag.Args()...)
}
