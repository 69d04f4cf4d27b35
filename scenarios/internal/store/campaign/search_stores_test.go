package campaign_test

import (
	"context"
	"database/sql"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/namespaces"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/broken/onserver"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/flawed"
	"github.com/effectonce/effectonce/scenarios/mariadbtest"
	"github.com/effectonce/effectonce/scenarios/pgtest"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// storesOn returns the harness of an [onserver.ReadThenWrite] for each flaw.
type storesOn func(flawed.Flaw) scenarios.Harness

func onEachServer(t *testing.T, test func(*testing.T, storesOn)) {
	t.Run("postgres", func(t *testing.T) { test(t, onPostgres(t)) })
	t.Run("mariadb", func(t *testing.T) { test(t, onSQL(t, mariadbtest.Database[*sql.DB](t, "select 1"), true)) })
	t.Run("redis", func(t *testing.T) { test(t, onRedis(t)) })
}

func onPostgres(t testing.TB) storesOn {
	return onSQL(t, pgtest.Database[*sql.DB](t, "select 1"), false)
}

func onRedis(t testing.TB) storesOn {
	stores, _ := onDatabase(t, redistest.Database(t), redisRows)
	return stores
}

func redisRows(client *goredis.Client, namespace string) onserver.Rows {
	return onserver.RedisRows{Client: client, Namespace: namespace}
}

func onSQL(t testing.TB, db scenarios.Database[*sql.DB], mariaDB bool) storesOn {
	stores, admin := onDatabase(t, db, func(pool *sql.DB, namespace string) onserver.Rows {
		return onserver.SQLRows{DB: pool, Table: namespace, MariaDB: mariaDB}
	})
	return func(flaw flawed.Flaw) scenarios.Harness {
		h := stores(flaw)
		h.Prepare = func(ctx context.Context, namespace string) error {
			_, err := admin.ExecContext(ctx, "create table "+namespace+onserver.SQLRowsColumns)
			return err
		}
		return h
	}
}

// onDatabase keeps all namespaces of a test in one database, which goes at its end.
func onDatabase[DB any](t testing.TB, db scenarios.Database[DB], rows func(DB, string) onserver.Rows) (_ storesOn, admin DB) {
	t.Helper()
	name := namespaces.New(uint64(uint32(time.Now().UnixNano())), 1)
	if err := db.Prepare(t.Context(), name); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := db.Drop(context.Background(), name); err != nil {
			t.Error(err)
		}
	})
	admin, err := db.Connect(t.Context(), name, db.Upstreams)
	if err != nil {
		t.Fatal(err)
	}
	return func(flaw flawed.Flaw) scenarios.Harness {
		h := scenarios.Harness{Name: "read then write " + string(flaw), Upstream: db.Upstreams[0]}
		h.Open = func(_ context.Context, env scenarios.Env) (model.Store, error) {
			client, err := db.Connect(env.Alive, name, []string{env.Addr})
			return onserver.ReadThenWrite{Rows: rows(client, env.Namespace), Flaw: flaw}, err
		}
		if blockers := db.Data[0].Blockers; blockers != nil {
			h.Blocked = func(ctx context.Context, session uint32) ([]uint32, error) { return blockers(ctx, name, session) }
		}
		return h
	}, admin
}

// wrapped puts something between the kit and each handle. A wrapper hides the optional methods.
func wrapped(h scenarios.Harness, wrap func(model.Store) model.Store) scenarios.Harness {
	open := h.Open
	h.Open = func(ctx context.Context, env scenarios.Env) (model.Store, error) {
		s, err := open(ctx, env)
		return wrap(s), err
	}
	return h
}

func onlyRequired(s model.Store) model.Store { return struct{ model.Store }{s} }
