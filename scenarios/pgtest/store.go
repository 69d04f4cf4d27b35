package pgtest

import (
	"context"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlstore"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
)

type takenServer interface {
	AllFaults(ended func()) (adapters.Server, []string)
	Prepare(create func(context.Context, string) error) func(context.Context, string) error
	Drop(drop func(context.Context, string) error) func(context.Context, string) error
}

// forStore changes db for the test of a store. A namespace may get the database of an earlier one, so each function looks up
// the database's name first.
func forStore[DB any](t testing.TB, db *scenarios.Database[DB], d *databases, server takenServer, version string,
	retries int) (adapters.StoreServer, error) {
	gap, err := sqlstore.Retries(retries)
	faults, gaps := server.AllFaults(d.disconnect)
	s := &spares{databases: d, inUse: map[string]*spare{}}
	t.Cleanup(func() {
		if err := s.dropAll(context.Background()); err != nil {
			t.Error(err)
		}
	})
	db.Server = faults
	db.Prepare = interference.On(version, server.Prepare(s.take))
	db.Drop = server.Drop(s.giveBack)
	connect := db.Connect
	db.Connect = func(alive context.Context, namespace string, addrs []string) (DB, error) {
		return connect(alive, s.nameOf(namespace), addrs)
	}
	db.Effects = func(ctx context.Context, namespace string) ([]model.Applied, error) {
		return d.effects(ctx, s.nameOf(namespace))
	}
	db.Data = []adapters.Data{{
		Blockers: func(ctx context.Context, namespace string, session uint32) ([]uint32, error) {
			return d.blockers(ctx, s.nameOf(namespace), session)
		},
		Age: func(ctx context.Context, namespace string, by time.Duration) error {
			if err := d.noticeNewColumns(ctx, s.nameOf(namespace)); err != nil {
				return failed("age the data", err)
			}
			return d.age(ctx, s.nameOf(namespace), by)
		},
		SetTimeZone: func(ctx context.Context, namespace, offset string) error {
			return d.setTimeZone(ctx, s.nameOf(namespace), offset)
		},
		Checksums: func(ctx context.Context, namespace string) (map[string]string, error) {
			return d.checksums(ctx, s.nameOf(namespace))
		},
		Table: func(ctx context.Context, namespace, name string) (adapters.Rows, error) {
			return d.table(ctx, s.nameOf(namespace), name)
		},
	}}
	return adapters.StoreServer{
		Control: d.ping,
		Settled: func(ctx context.Context, namespace string) error {
			return d.settled(ctx, s.nameOf(namespace))
		},
		Size: func(ctx context.Context, namespace string) (map[string]int, error) {
			return d.countRows(ctx, s.nameOf(namespace))
		},
		AgeTexts:  ageing.WithTexts(db.Data[0].Age),
		Precision: time.Microsecond,
		Gaps:      append(gaps, gap),
	}, err
}

func (d *databases) countRows(ctx context.Context, name string) (map[string]int, error) {
	db, tables, err := d.readableTables(ctx, name)
	if err != nil {
		return nil, err
	}
	counts, err := sqlstore.CountRows(tables, func(query string, n *int) error { return db.QueryRow(ctx, query).Scan(n) })
	return counts, failed("count the rows", err)
}

// ping opens a new connection, because an old one still answers when the server accepts no more.
func (d *databases) ping(ctx context.Context, _ string) error {
	conn, err := d.connectHome(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	return failed("ping", conn.Ping(ctx))
}

func (d *databases) settled(ctx context.Context, name string) error {
	const busy = `SELECT count(*) FROM pg_stat_activity
		WHERE datname = current_database() AND pid <> pg_backend_pid() AND backend_type = 'client backend' AND state IS DISTINCT FROM 'idle'`
	db, err := d.open(ctx, name)
	if err != nil {
		return err
	}
	countBusy := func(sessions *int) error { return db.QueryRow(ctx, busy).Scan(sessions) }
	return failed("wait for the store's requests", sqlstore.AwaitIdle(ctx, countBusy))
}
