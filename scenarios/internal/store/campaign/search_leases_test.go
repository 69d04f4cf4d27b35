package campaign_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/broken/onserver"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/flawed"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// redisConsumer locks a message with a TTL, and commits its effect together with DONE.
type redisConsumer struct {
	onserver.RedisRows
	flaw flawed.Flaw
}

const (
	checksThenCommits flawed.Flaw = "checks-then-commits" // the lock can end between the check and the commit
	failsOpen         flawed.Flaw = "fails-open"          // a worker that cannot reach the lock commits without it
	consumerLease                 = 300 * time.Millisecond

	commitScript = `if ARGV[2] == '1' and redis.call('EXISTS', KEYS[1]) == 1 then return 0 end
		redis.call('SET', KEYS[1], 1) return redis.call('RPUSH', KEYS[2], ARGV[1])`
)

func (c redisConsumer) Deliver(ctx context.Context, m model.Message) (model.Result, error) {
	key := fmt.Sprintf("%s:%d:%s%s", c.Namespace, len(m.Consumer), m.Consumer, m.ID)
	if done, err := c.Exists(ctx, key).Result(); err != nil || done == 1 {
		return model.ResultDuplicate, err
	}
	guarded := c.flaw != checksThenCommits
	switch err := c.SetArgs(ctx, key+":lock", 1, goredis.SetArgs{Mode: "NX", TTL: consumerLease}).Err(); {
	case errors.Is(err, goredis.Nil):
		return model.ResultInFlight, nil
	case err != nil && c.flaw == failsOpen:
		guarded = false
	case err != nil:
		return model.ResultInFlight, err
	}
	effect, err := json.Marshal(model.Applied{Consumer: m.Consumer, MessageID: m.ID, Effect: m.Effect})
	if err != nil {
		return model.ResultInFlight, err
	}
	return model.ResultApplied, goredis.NewScript(commitScript).Run(ctx, c.Client, []string{key, c.Namespace + ":effects"}, effect, guarded).Err()
}

func redisConsumers(t *testing.T) storesOn {
	stores, admin := onDatabase(t, redistest.Database(t), redisRows)
	return func(flaw flawed.Flaw) scenarios.Harness {
		h := stores(flaw)
		open := h.Open
		h.Open, h.Contract = nil, model.Contract{Clock: model.ServerClock, Redelivery: 2 * consumerLease}
		h.OpenConsumer = func(ctx context.Context, env scenarios.Env) (scenarios.Consumer, error) {
			s, err := open(ctx, env)
			return redisConsumer{s.(onserver.ReadThenWrite).Rows.(onserver.RedisRows), flaw}, err
		}
		h.Effects = func(ctx context.Context, namespace string) (all []model.Applied, err error) {
			rows, err := admin.LRange(ctx, namespace+":effects", 0, -1).Result()
			err = errors.Join(err, json.Unmarshal([]byte("["+strings.Join(rows, ",")+"]"), &all))
			return all, err
		}
		return h
	}
}

// One race needs the end of a real lease between two requests, the other one a fault and a preemption.
func TestSearchEndsLeasesAndBreaksRequests(t *testing.T) {
	testlevel.Alone(t, "its leases end in real time")
	consumer := redisConsumers(t)
	for seed := range *seeds {
		for flaw, step := range map[flawed.Flaw]string{checksThenCommits: "clock by=", failsOpen: "step fault="} {
			totals, err := newCampaign(t, consumer(flaw), config.Config{Seed: seed, Budget: untilFound}).SearchAlone(t.Context())
			f := totals.Failure()
			if err != nil || f == nil || f.Judgement.Reason == nil {
				t.Fatalf("%s: no violation: %v", flaw, err)
			}
			if id := f.Judgement.Reason.Invariant; id != model.AtMostOneEffect || !strings.Contains(f.Plan.Print(), step) {
				t.Errorf("%s: %s, want a second effect and %q in the plan\n%s", flaw, id, step, f.Plan.Print())
			}
		}
		r := searchAlone(t, consumer(flawed.None), config.Config{Seed: seed, Budget: 4 * briefly})
		wantSearched(t, &r)
	}
}
