package consume_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/effectonce/effectonce/adapters/consume"
	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/adapters/redis"
	"github.com/effectonce/effectonce/adapters/redisttl"
	"github.com/effectonce/effectonce/model"
)

// workerVariable turns the test binary into a worker process of TestDefaultsUnderLoad. It holds a [job] as JSON.
const workerVariable = "TEST_CONSUME_JOB"

const (
	deliveriesAtOnce = 16
	redeliveryDelay  = 100 * time.Millisecond
)

// job is the work of one process, with the default options of the store and the loop.
type job struct {
	Store, DSN  string
	EffectsFile string // gets a line with the message's id for each effect
	Messages    int
	HandlerTime time.Duration
	ClockStep   time.Duration
}

// runWorker delivers each message until it is acknowledged, and then does that again.
func runWorker(ctx context.Context, text string) error {
	var j job
	if err := json.Unmarshal([]byte(text), &j); err != nil {
		return err
	}
	store, err := j.openStore(ctx)
	if err != nil {
		return err
	}
	loop, err := consume.New(store, "billing", consume.Options{})
	if err != nil {
		return err
	}
	consume.StepWallClock(loop, j.ClockStep)
	effects, err := os.OpenFile(j.EffectsFile, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	handle := func(_ context.Context, c consume.Claim) error {
		time.Sleep(j.HandlerTime)
		_, err := fmt.Fprintln(effects, c.MessageID)
		return err
	}

	var deliveries errgroup.Group
	deliveries.SetLimit(deliveriesAtOnce)
	for n := range 2 * j.Messages {
		deliveries.Go(func() error {
			for {
				if _, err := loop.Deliver(ctx, strconv.Itoa(n%j.Messages), handle); err == nil {
					return nil
				}
				time.Sleep(redeliveryDelay)
			}
		})
	}
	return deliveries.Wait()
}

func (j job) openStore(ctx context.Context) (model.Store, error) {
	switch j.Store {
	case "redis":
		return redis.Open(ctx, j.DSN, redis.Options{Namespace: "load"})
	case "redisttl":
		return redisttl.Open(ctx, j.DSN, redisttl.Options{Namespace: "load"})
	}
	store, err := postgres.Open(ctx, j.DSN, postgres.OpenOptions{})
	if err != nil {
		return nil, err
	}
	return store, store.Migrate(ctx)
}
