package tablegrowth_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/adapters/examples/tablegrowth"
	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

// short keeps a normal test run short. EFFECTONCE_BUDGET and EFFECTONCE_PLANS override it for long runs. The hand-written
// plans need hundreds of connections, so they run only on the store with the most capabilities.
func short(t *testing.T, h scenarios.Harness, capabilities ...string) {
	t.Helper()
	scenarios.Test(t, h, scenarios.Budget(4*time.Second), scenarios.Without(scenarios.Handwritten), scenarios.Require(capabilities...))
}

var everything = scenarios.Require("Rebeginner", "Fencer", "EffectCommitter", "ResultKeeper", "Releaser", "Extender", "DeadLetterer", "Reader")

// Days has the most capabilities, and so the rarest situations to reach. It gets the full default budget. The hand-written
// plans would take most of it. They run on the store of adapters/postgres, which differs only in the table and in Prune. The random
// plans prune, too.
func TestDaysInRandomPlans(t *testing.T) {
	testlevel.Long(t, "it runs random plans on Postgres")
	scenarios.Test(t, daysHarness(t), everything, scenarios.Without(scenarios.Handwritten))
}

func TestOrdersInRandomPlans(t *testing.T) {
	testlevel.Long(t, "it runs random plans on Postgres")
	short(t, ordersHarness(t), "Fencer", "EffectCommitter", "Reader")
}

func TestFilteredInRandomPlans(t *testing.T) {
	testlevel.Long(t, "it runs random plans on Postgres")
	short(t, filteredHarness(t), "Rebeginner", "Fencer", "EffectCommitter", "Reader")
}

// onPostgres returns a harness whose workers each have a pool of their own. open makes the worker's store.
func onPostgres(t testing.TB, name string, c model.Contract, open func(context.Context, *pgxpool.Pool, scenarios.Env) (model.Store, error)) scenarios.Harness {
	s := server.Need(t)
	return scenarios.Harness{
		Name: name, Contract: c, Upstream: s.Addr,
		Open: func(ctx context.Context, env scenarios.Env) (model.Store, error) {
			pool, err := dial(ctx, s.DSN(), env.Namespace, env.Addr)
			if err != nil {
				return nil, err
			}
			store, err := open(ctx, pool, env)
			if err != nil {
				pool.Close()
			}
			return store, err
		},
		Prepare: server.admin.Prepare, Drop: server.admin.Drop, Effects: server.admin.Effects, Settled: server.admin.Settled, Blocked: server.admin.Blocked,
		Control: server.admin.Control,
	}
}

func ordersHarness(t testing.TB) scenarios.Harness {
	h := onPostgres(t, "orders", tablegrowth.OrdersContract(), func(_ context.Context, pool *pgxpool.Pool, env scenarios.Env) (model.Store, error) {
		orders, err := tablegrowth.NewOrders(pool, env.Namespace, "")
		return ownOrders{orders, pool}, err
	})
	h.Prepare = func(ctx context.Context, namespace string) error {
		orders, err := tablegrowth.NewOrders(server.pool, namespace, "")
		if err != nil {
			return err
		}
		return orders.Migrate(ctx)
	}
	h.Effects = func(ctx context.Context, namespace string) ([]model.Applied, error) {
		orders, err := tablegrowth.NewOrders(server.pool, namespace, "")
		if err != nil {
			return nil, err
		}
		return orders.Effects(ctx)
	}
	return h
}

type ownOrders struct {
	*tablegrowth.Orders
	pool *pgxpool.Pool
}

func (o ownOrders) Close() { o.pool.Close() }

// filteredHarness gives every other worker a filter that is far too small. Such a filter reports most new messages as seen,
// and the store has to stay correct all the same.
func filteredHarness(t testing.TB) scenarios.Harness {
	return onPostgres(t, "filtered", postgres.Contract(), func(_ context.Context, pool *pgxpool.Pool, env scenarios.Env) (model.Store, error) {
		store, err := postgres.New(pool, postgres.Options{Schema: env.Namespace})
		if err != nil {
			return nil, err
		}
		filter, err := tablegrowth.NewFilter(tablegrowth.FilterOptions{Keys: 1 + env.Worker%2*1000, FalsePositives: 0.5})
		if err != nil {
			return nil, err
		}
		return &filtered{
			tablegrowth.WithFilter(store, filter), store, store, store, store, pool,
		}, nil
	})
}

// filtered is a store with a filter in front of Begin. It keeps only the capabilities that follow a claim. The others bypass
// the filter, and the tests of adapters/postgres cover them.
type filtered struct {
	*tablegrowth.Filtered
	model.Rebeginner
	model.Fencer
	model.EffectCommitter
	model.Reader
	pool *pgxpool.Pool
}

func (f *filtered) Close() { f.pool.Close() }
