package mariadbtest

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlstore"
)

func forStore[DB any](db *scenarios.Database[DB], d *databases, allFaults func(ended func()) (adapters.Server, []string),
	retries int) (adapters.StoreServer, error) {
	gap, err := sqlstore.Retries(retries)
	faults, gaps := allFaults(d.disconnect)
	db.Server = d.keepSettings(faults)
	return adapters.StoreServer{
		Control:   d.ping,
		Settled:   d.settled,
		Size:      d.countRows,
		AgeTexts:  ageing.WithTexts(d.age),
		Precision: time.Microsecond,
		Gaps:      append(gaps, gap),
	}, err
}

func (d *databases) countRows(ctx context.Context, name string) (map[string]int, error) {
	db, err := d.open(name)
	if err != nil {
		return nil, err
	}
	found, err := sqlstore.QueryText(ctx, db.DB, "SHOW FULL TABLES WHERE table_type NOT IN ('VIEW', 'SEQUENCE')")
	if err != nil {
		return nil, failed("list the tables", err)
	}
	var tables []string
	for _, row := range found {
		if row[0] != "effectonce_effects" {
			tables = append(tables, quote(row[0]))
		}
	}
	counts, err := sqlstore.CountRows(tables, func(query string, n *int) error { return db.QueryRowContext(ctx, query).Scan(n) })
	return counts, failed("count the rows", err)
}

func (d *databases) ping(ctx context.Context, _ string) error {
	db, err := openDB(d.config)
	if err != nil {
		return err
	}
	defer db.Close()
	return failed("ping", db.PingContext(ctx))
}

func (d *databases) settled(ctx context.Context, name string) error {
	const busy = `SELECT count(*) FROM information_schema.processlist WHERE db = database() AND id <> connection_id() AND command <> 'Sleep'`
	db, err := d.open(name)
	if err != nil {
		return err
	}
	countBusy := func(sessions *int) error { return db.QueryRowContext(ctx, busy).Scan(sessions) }
	return failed("wait for the store's requests", sqlstore.AwaitIdle(ctx, countBusy))
}
