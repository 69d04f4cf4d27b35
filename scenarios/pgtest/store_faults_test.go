package pgtest_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/pgtest"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

const leasesTable = `CREATE TABLE leases (key text PRIMARY KEY, token bigserial, lease_until timestamptz NOT NULL, done_at timestamptz)`

// leases has a table with tokens. It grants a claim after the errors that failsOpen names.
func leases(pool *pgxpool.Pool, failsOpen func(error) bool) scenarios.ByClaim[int64] {
	const claim = `INSERT INTO leases AS l (key, lease_until) VALUES ($1, $3) ON CONFLICT (key)
		DO UPDATE SET token = excluded.token, lease_until = $3 WHERE l.done_at IS NULL AND l.lease_until <= $2 RETURNING token`
	return scenarios.ByClaim[int64]{Forever: true,
		Begin: func(ctx context.Context, c scenarios.Call) (token int64, granted bool, err error) {
			err = pool.QueryRow(ctx, claim, c.Key(), c.Now(), c.Now().Add(c.Lease())).Scan(&token)
			switch {
			case errors.Is(err, pgx.ErrNoRows):
				return 0, false, nil
			case err != nil && failsOpen(err):
				return 0, true, nil
			}
			return token, err == nil, err
		},
		Complete: func(ctx context.Context, c scenarios.Call, token int64) error {
			const finish = `UPDATE leases SET done_at = coalesce(done_at, $3) WHERE key = $1 AND token = $2 RETURNING 1`
			return pool.QueryRow(ctx, finish, c.Key(), token, c.Now()).Scan(new(int))
		},
	}
}

func hasCode(code string) func(error) bool {
	return func(err error) bool {
		failure, is := errors.AsType[*pgconn.PgError](err)
		return is && failure.Code == code
	}
}

func isError(want error) func(error) bool {
	return func(err error) bool { return errors.Is(err, want) }
}

// A data error is how the store refuses an unusual key.
func isAnyFault(err error) bool { return !hasCode("22021")(err) }

// asFound leaves the failing plan as it is, because shrinking restarts the server many times.
func asFound(c *config.Config) { c.Budget, c.HasBudget = time.Second, true }

func TestGrantUnderFaultIsFound(t *testing.T) {
	testlevel.Long(t, "it breaks Postgres in each way")
	db := pgtest.Database[*pgxpool.Pool](t, leasesTable)
	for name, c := range map[string]struct {
		failsOpen func(error) bool
		class     scenarios.FaultClass // empty: the handwritten plans have the fault
	}{
		"a server error":        {hasCode("53100"), ""},
		"a conflict":            {hasCode("40001"), ""},
		"a timeout":             {isError(context.DeadlineExceeded), ""},
		"a shutdown":            {isError(context.Canceled), ""},
		"a lost reply":          {isError(io.ErrUnexpectedEOF), ""},
		"no connection is left": {hasCode("53300"), plan.ClassConnections},
		"a crash":               {isAnyFault, plan.ClassServerCrash},
		"a restart":             {isAnyFault, plan.ClassServerRestart},
		"a reset connection":    {isError(syscall.ECONNRESET), plan.ClassNetwork},
		"a bad network":         {isAnyFault, plan.ClassNetwork},
	} {
		t.Run(name, func(t *testing.T) {
			options := []scenarios.Option{asFound, testharness.EveryRisk, scenarios.Complete(), scenarios.Only(scenarios.Handwritten)}
			if c.class != "" {
				options = append(options[:3], scenarios.Only(scenarios.Chaos), scenarios.Classes(c.class))
			}
			r := testharness.Explore(t, db.Store(func(pool *pgxpool.Pool) scenarios.Store { return leases(pool, c.failsOpen) }), options...)
			if r.Verdict != checker.Violated {
				t.Error(r.Explain())
			}
		})
	}
}

func TestEffectByKeyIsCounted(t *testing.T) {
	testlevel.Long(t, "it runs a whole test of a store")
	db := pgtest.Database[*pgxpool.Pool](t, leasesTable)
	finishing := func(condition string) scenarios.Harness {
		return db.Store(func(pool *pgxpool.Pool) scenarios.Store {
			s := leases(pool, func(error) bool { return false })
			s.Complete = nil
			s.CompleteByKey = func(ctx context.Context, c scenarios.Call) error {
				return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
					finish := `UPDATE leases SET done_at = $2 WHERE key = $1 ` + condition + ` RETURNING 1`
					if err := tx.QueryRow(ctx, finish, c.Key(), c.Now()).Scan(new(int)); err != nil {
						return err
					}
					return c.ApplyTx(ctx, tx)
				})
			}
			return s
		})
	}
	options := []scenarios.Option{asFound, testharness.EveryRisk, scenarios.Only(scenarios.Stepped), scenarios.Plans(60)}
	if r := testharness.WantNoViolation(t, finishing("AND done_at IS NULL"), options...); r.Effects.Once == 0 {
		t.Errorf("no effect was counted: %+v", r.Effects)
	}
	r := testharness.Explore(t, finishing(""), options...)
	if r.Verdict != checker.Violated || r.Reasons[0].Invariant != model.AtMostOneEffect || !strings.Contains(testharness.Unwrapped(r.Explain()), "in the end: an effect of") {
		t.Error(r.Explain())
	}
}

func TestMarkBeforeEffectByKeyLosesIt(t *testing.T) {
	testlevel.Long(t, "it runs a whole test of a store")
	marksFirst := pgtest.Database[*pgxpool.Pool](t, leasesTable).Store(func(pool *pgxpool.Pool) scenarios.Store {
		s := leases(pool, func(error) bool { return false })
		s.Complete = nil
		s.CompleteByKey = func(ctx context.Context, c scenarios.Call) error {
			const finish = `UPDATE leases SET done_at = $2 WHERE key = $1 AND done_at IS NULL RETURNING 1`
			if err := pool.QueryRow(ctx, finish, c.Key(), c.Now()).Scan(new(int)); err != nil {
				return err
			}
			return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error { return c.ApplyTx(ctx, tx) })
		}
		return s
	})
	r := testharness.Explore(t, marksFirst, asFound, testharness.EveryRisk, scenarios.Only(scenarios.Handwritten), scenarios.Plans(1))
	if r.Verdict != checker.Violated || r.Reasons[0].Invariant != model.NoLostEffect {
		t.Error(r.Explain())
	}
}
