package scenarios_test

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/broken"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/redistest"
	goredis "github.com/redis/go-redis/v9"
)

// markOnly loses a message if its worker crashes after the mark.
func markOnly(*testing.T) scenarios.Harness {
	return scenarios.InMemory(func() scenarios.Store {
		var seen sync.Map
		return scenarios.Marker{Forever: true, Mark: func(_ context.Context, c scenarios.Call) (bool, error) {
			_, known := seen.LoadOrStore(c.Key(), true)
			return !known, nil
		}}
	})
}

func foldsKeys(*testing.T) scenarios.Harness { return testharness.Broken(broken.KeysFolded) }

// handlerWithLock needs the risk LateWorker, because a worker that fails after its lease deletes the record of its successor.
func handlerWithLock(t *testing.T) scenarios.Harness {
	return redistest.Handler(t, func(r *goredis.Client) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			state, err := r.SetArgs(ctx, m.ID, "claimed", goredis.SetArgs{Mode: "NX", Get: true, TTL: scenarios.Lease}).Result()
			if state == "done" {
				return nil
			}
			if !errors.Is(err, goredis.Nil) {
				return errors.New("try again later")
			}
			if err := m.Apply(ctx); err != nil {
				return errors.Join(err, r.Del(ctx, m.ID).Err())
			}
			return r.Set(context.WithoutCancel(ctx), m.ID, "done", 0).Err()
		}
	})
}

func TestFirstFailureComesAtOnce(t *testing.T) {
	testlevel.CI(t, "it would lengthen the README's main command")
	const roleVariable = "TEST_FIRST_FAILURE"
	for name, c := range map[string]struct {
		harness func(*testing.T) scenarios.Harness
		work    scenarios.Option
		failure string
	}{
		"blocked":  {markOnly, scenarios.Only(scenarios.Chaos), "never had its effect"},
		"violated": {foldsKeys, scenarios.Only(scenarios.Handwritten), "violated invariant KeysIndependent"},
		"handler":  {handlerWithLock, testharness.OnlyScenes("failed after its lease"), "DOUBLED"},
	} {
		t.Run(name, func(t *testing.T) {
			h := c.harness(t)
			if os.Getenv(roleVariable) != "" {
				scenarios.Test(t, h, c.work, scenarios.Plans(20), scenarios.Budget(time.Second))
				return
			}
			run := func(flags ...string) (onTerminal, output string) {
				screen, terminal := openTerminal(t)
				child := exec.CommandContext(t.Context(), os.Args[0], append(flags, "-test.run=^"+t.Name()+"$")...)
				child.Env = append(os.Environ(), roleVariable+"=child", "EFFECTONCE_KEEP=0", "EFFECTONCE_OUT="+t.TempDir())
				child.Stdin = terminal
				child.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
				shown := make(chan []byte)
				go func() {
					text, _ := io.ReadAll(screen) // Linux ends it with an error once the other side is closed
					shown <- text
				}()
				out, err := child.CombinedOutput()
				terminal.Close()
				if err == nil || !strings.Contains(string(out), c.failure) {
					t.Errorf("with %q, want the failure %q: %v\n%s", flags, c.failure, err, out)
				}
				return string(<-shown), string(out)
			}

			onTerminal, _ := run()
			before, _, goesOn := strings.Cut(onTerminal, "; looking for further bugs")
			if !goesOn || !strings.Contains(before, c.failure) {
				t.Errorf("the terminal lacks %q before the run goes on:\n%s", c.failure, onTerminal)
			}
			_, output := run("-test.failfast")
			if strings.Contains(output, "; looking for further bugs") || !strings.Contains(output, "because of -failfast") {
				t.Errorf("-failfast has not ended the test:\n%s", output)
			}
		})
	}
}
