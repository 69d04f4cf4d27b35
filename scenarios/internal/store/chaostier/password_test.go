package chaostier_test

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

func TestErrorDoesNotPrintPassword(t *testing.T) {
	s := servers.NeedPostgres(t)
	const secret = "swordfish-93"
	dsn := "postgres://nobody:" + secret + "@" + s.Addr + "/no_such_database"
	admin, err := postgres.OpenAdmin(t.Context(), dsn)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	h := scenarios.Harness{
		Name: "h", Upstream: s.Addr, Prepare: admin.Prepare,
		Open: func(ctx context.Context, env scenarios.Env) (model.Store, error) {
			return postgres.OpenWorker(ctx, dsn, env.Namespace, env.Addr)
		},
	}
	_, err = scenarios.Explore(t.Context(), h)
	if err == nil || strings.Contains(err.Error(), secret) {
		t.Fatalf("error %v, want one without the password", err)
	}
}

// leakyStore fails like a store that cannot read its connection string, and quotes it.
type leakyStore struct{ model.Store }

func (leakyStore) Prune(context.Context, time.Time) (int, error) {
	return 0, errors.New("cannot parse `postgres://nobody:hunt@er2@h/db`: password=hunt er2")
}

func TestReportDoesNotPrintPasswordOfStore(t *testing.T) {
	h := testharness.Memory()
	open := h.Open
	h.Open = func(ctx context.Context, env scenarios.Env) (model.Store, error) {
		s, err := open(ctx, env)
		return leakyStore{s}, err
	}
	r := testharness.Explore(t, h, scenarios.Only(scenarios.Stepped), scenarios.Seed(1))
	text, err := json.Marshal(r)
	if err != nil || !strings.Contains(r.History, "cannot parse") {
		t.Fatalf("the history has no error of the store: %s, %v", r.History, err)
	}
	if all := string(text) + r.Explain(); strings.Contains(all, "hunt") || strings.Contains(all, "er2") {
		t.Errorf("the report contains the password: %s", all)
	}
}
