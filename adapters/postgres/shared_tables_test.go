package postgres_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/model"
)

func TestMigrateCreatesEveryNamedTable(t *testing.T) {
	for name, opts := range map[string]postgres.Options{
		"second inbox":               {Inbox: "mail"},
		"second ledger":              {Ledger: "mail", Inbox: postgres.DefaultInbox},
		"second table":               {Table: "mail"},
		"second table, shared inbox": {Table: "mail", Inbox: postgres.DefaultInbox},
	} {
		t.Run(name, func(t *testing.T) {
			first := newFixture(t)
			must(t, first.CommitEffect(first.ctx, "c", "old", first.begin(t, "old", at(0), lease), at(0), model.Effect{ID: "old"}))

			second := newFixtureOn(t, first.namespace, opts)
			var errs [3]error
			together(len(errs), func(i int) { errs[i] = second.Migrate(second.ctx) })
			must(t, errors.Join(append(errs[:], first.Migrate(first.ctx))...))
			first.effects(t, 1)

			must(t, second.CommitEffect(second.ctx, "c", "m", second.begin(t, "m", at(0), lease), at(0), model.Effect{ID: "e"}))
			opts.Schema = first.namespace
			inbox, err := postgres.NewInbox(first.raw, opts)
			must(t, err)
			if applied, err := inbox.ApplyOnce(first.ctx, "c", "m", at(0), model.Effect{ID: "e"}); !applied || err != nil {
				t.Fatalf("applied %v, error %v; want it applied", applied, err)
			}
		})
	}
}

func TestMigrateRefusesForeignTable(t *testing.T) {
	f := newFixture(t)
	f.exec(t, "create table "+pgx.Identifier{f.namespace, "orders"}.Sanitize()+" (consumer text, total bigint)")
	for _, opts := range []postgres.Options{{Inbox: "orders"}, {Ledger: "orders"}, {Table: "mail", Ledger: "orders"}} {
		err := newFixtureOn(t, f.namespace, opts).Migrate(f.ctx)
		if err == nil || !strings.Contains(err.Error(), `"orders"`) {
			t.Errorf("%+v: %v; want an error that names the table", opts, err)
		}
	}
}
