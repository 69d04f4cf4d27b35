package processtest_test

import (
	"context"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/processtest"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// shipAfterRetries is slow after an error only if it has done a job before, like a worker whose pool is full of broken connections.
// With the bug it gives up then.
func shipAfterRetries(ctx context.Context) {
	const ship = `return redis.call('SETNX', KEYS[1], 1) == 1 and redis.call('INCR', KEYS[2]) or 0`
	const slowTries, timeout = 4, 1500 * time.Millisecond
	rdb, isWarm := openRedis(), false
	for {
		job, err := rdb.BRPop(ctx, time.Second, "queue").Result()
		if err != nil {
			time.Sleep(10 * time.Millisecond)
			continue
		}
		for try := 0; rdb.Eval(ctx, ship, []string{"done:" + job[1], "shipped:" + job[1]}).Err() != nil; {
			for ; isWarm && try < slowTries; try++ {
				time.Sleep(timeout)
				rdb.Incr(ctx, "tries:"+job[1])
			}
			if isWarm && os.Getenv("BUG") != "" {
				break
			}
		}
		isWarm = true
	}
}

func TestKeptWorkerGetsTimeWhileItRetries(t *testing.T) {
	testlevel.Long(t, "it starts and kills real processes many times")
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells which process has sent a request")
	}
	t.Parallel()
	for bug, want := range map[string]string{"": "pass", "gives up": "inconclusive … with workers that had handled a message before"} {
		t.Run(strings.Fields(want)[0], func(t *testing.T) {
			t.Parallel()
			h := redistest.URL(t).Watch("shipped", "GET shipped:$1").Service(func(alive context.Context, url string) scenarios.Handler {
				processtest.Start(alive, self("ships after retries", "REDIS_URL="+url, "BUG="+bug))
				return scenarios.PostJSON(processtest.Serve(alive, func(port string) processtest.Command {
					return self("pushes", "REDIS_URL="+url, "PORT="+port)
				}), "/paid?id={{event}}", "{}")
			})
			r, err := testharness.Run(t, h, scenarios.DeferredWork(3*time.Second), scenarios.RecoversWithin(3*time.Second),
				scenarios.Accept(scenarios.QueueLosesJob("queue"), "the worker pops its jobs"),
				testharness.OnlyScenes(`looked for jobs|^the server failed a job's "eval`))
			testharness.WantOutcome(t, want, r, err)
			if bug == "" && len(r.Withdrawn) > 0 {
				t.Errorf("%d violations were withdrawn", len(r.Withdrawn))
			}
		})
	}
}
