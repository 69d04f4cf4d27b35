package processtest_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/processtest"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

func openRedis() *redis.Client {
	return redis.NewClient(scenarios.Must(redis.ParseURL(os.Getenv("REDIS_URL"))))
}

// shipJobs waits at its queue, and ships each order once.
func shipJobs(ctx context.Context) {
	const ship = `return redis.call('SETNX', KEYS[1], 1) == 1 and redis.call('INCR', KEYS[2]) or 0`
	for rdb := openRedis(); ; {
		job, err := rdb.BRPop(ctx, time.Second, "queue").Result()
		if err == nil {
			rdb.Eval(ctx, ship, []string{"done:" + job[1], "shipped:" + job[1]})
		} else if err != redis.Nil {
			time.Sleep(10 * time.Millisecond)
		}
	}
}

// serveEnqueue declares its queue at its first use and after an error, as Celery does.
//
// With the bug it enqueues only a new order. It repeats a failed enqueue in the background, so only its crash loses the job.
func serveEnqueue(ctx context.Context) {
	rdb, isDeclared := openRedis(), false
	enqueue := func(id string) (err error) {
		if !isDeclared {
			err = rdb.SAdd(ctx, "queues", "queue").Err()
		}
		if err == nil {
			err = rdb.LPush(ctx, "queue", id).Err()
		}
		isDeclared = err == nil
		return err
	}
	handle := func(id string) error {
		if err := rdb.Set(ctx, "order:"+id, 1, 0).Err(); err != nil {
			return err
		}
		return enqueue(id)
	}
	if os.Getenv("BUG") != "" {
		handle = func(id string) error {
			if isNew, err := rdb.SetNX(ctx, "order:"+id, 1, 0).Result(); err != nil || !isNew {
				return err
			}
			if enqueue(id) != nil {
				go retryEnqueue(ctx, rdb, id)
			}
			return nil
		}
	}
	log.Fatal(http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if id := r.FormValue("id"); id != "" && handle(id) != nil {
			w.WriteHeader(http.StatusInternalServerError)
		}
	})))
}

func retryEnqueue(ctx context.Context, rdb *redis.Client, id string) {
	for rdb.LPush(ctx, "queue", id).Err() != nil {
		time.Sleep(10 * time.Millisecond)
	}
}

func searchQueue(t *testing.T, bug string, options ...scenarios.Option) (checker.Report, error) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells which process has sent a request")
	}
	t.Parallel()
	h := redistest.URL(t).Watch("shipped", "GET shipped:$1").Service(func(alive context.Context, url string) scenarios.Handler {
		processtest.Start(alive, self("ships", "REDIS_URL="+url))
		return scenarios.PostJSON(processtest.Serve(alive, func(port string) processtest.Command {
			return self("pushes", "REDIS_URL="+url, "PORT="+port, "BUG="+bug)
		}), "/paid?id={{event}}", "{}")
	})
	options = append(options, scenarios.DeferredWork(time.Second), scenarios.RecoversWithin(2*time.Second), scenarios.Only(scenarios.Concurrent))
	return testharness.Run(t, h, append(options, func(c *config.Config) { c.NoRandomPlans = true })...)
}

func TestSchedulesOfQueueRepeatAndNeedNoStarts(t *testing.T) {
	testlevel.Long(t, "it starts and kills real processes many times")
	r, err := searchQueue(t, "", scenarios.Complete())
	if err != nil || r.Verdict == checker.Violated || len(r.Withdrawn) > 0 { // without the scenes it is no complete pass
		t.Fatalf("%v, %d withdrawn\n%s", err, len(r.Withdrawn), r.Explain())
	}
	if r.Search.Completed == nil || r.Search.Completed.Faults == 0 {
		t.Fatalf("the search has ended early: %s", r.Search.Why)
	}
	starts := 0
	for _, line := range r.Observed {
		_, _ = fmt.Sscanf(line, "process starts: %d", &starts) // other lines leave it as it is
	}
	if schedules := r.Search.Completed.Schedules; starts == 0 || starts > schedules/2 { // a third of them has a crash, which cost two
		t.Errorf("%d starts for %d schedules", starts, schedules)
	}
}

func TestThreeWorkersWarmUpWithTwoEvents(t *testing.T) {
	testlevel.Long(t, "it starts and kills real processes many times")
	r, err := searchQueue(t, "", scenarios.Events("created", "paid"), scenarios.SharedHandler(), scenarios.Budget(time.Second))
	if err != nil || r.Verdict == checker.Violated || r.Search == nil {
		t.Fatalf("%v\n%s", err, r.Explain())
	}
}

func TestSparedWebProcessHidesNoLoss(t *testing.T) {
	testlevel.Long(t, "it starts and kills real processes many times")
	r, err := searchQueue(t, "retries in memory", scenarios.Complete())
	testharness.WantOutcome(t, "LOST: When a worker crashed, time passed", r, err)
	if strings.Count(r.Plan, "fault=") != 1 {
		t.Errorf("the first crash was not enough:\n%s", r.Plan)
	}
}
