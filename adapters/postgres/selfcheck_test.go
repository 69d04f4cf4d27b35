package postgres_test

import (
	"context"
	"testing"

	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

func TestSelfCheckOfStore(t *testing.T) {
	testlevel.Long(t, "it runs a whole test for each planted bug")
	dsn := testDSN(t)
	h := harness(t)
	h.Name = "postgres"
	h.Open = func(ctx context.Context, env scenarios.Env) (model.Store, error) {
		return postgres.OpenWorker(ctx, dsn, env.Namespace, env.Addr)
	}
	scenarios.SelfCheck(t, h, scenarios.Seed(1), scenarios.Plans(100))
}

func TestSelfCheckOfInbox(t *testing.T) {
	testlevel.Long(t, "it runs a whole test for each planted bug")
	dsn := testDSN(t)
	h := harness(t)
	h.Name, h.Contract.NoLease = "postgres inbox", true
	h.OpenInbox = func(ctx context.Context, env scenarios.Env) (model.Inbox, error) {
		return postgres.OpenInboxWorker(ctx, dsn, env.Namespace, env.Addr)
	}
	scenarios.SelfCheck(t, h, scenarios.Seed(1), scenarios.Plans(100))
}

// harness lacks only the function that opens.
func harness(t *testing.T) scenarios.Harness {
	s := server.Need(t)
	return scenarios.Harness{
		Contract: postgres.Contract(), Upstream: s.Addr, Prepare: server.admin.Prepare, Drop: server.admin.Drop,
		Effects: server.admin.Effects, Settled: server.admin.Settled, Blocked: server.admin.Blocked, Control: server.admin.Control,
	}
}
