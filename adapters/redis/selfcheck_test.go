package redis

import (
	"context"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

func TestSelfCheck(t *testing.T) {
	testlevel.CI(t, "it runs a whole self-check")
	s := realRedis.Need(t)
	scenarios.SelfCheck(t, scenarios.Harness{
		Name: "redis", Contract: Contract(), Upstream: s.Addr, Control: Control,
		Open: func(ctx context.Context, env scenarios.Env) (model.Store, error) {
			return Open(ctx, s.DSN(), Options{Namespace: env.Namespace, Addr: env.Addr})
		},
		Prepare: func(ctx context.Context, namespace string) error { return Prepare(ctx, s.DSN(), namespace) },
		Drop:    func(ctx context.Context, namespace string) error { return Drop(ctx, s.DSN(), namespace) },
		Effects: func(ctx context.Context, namespace string) ([]model.Applied, error) {
			return Effects(ctx, s.DSN(), namespace)
		},
		Settled: func(ctx context.Context, namespace string) error { return Settled(ctx, s.DSN(), namespace) },
	}, scenarios.Seed(1), scenarios.Plans(100))
}
