package broken

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/model"
)

// Flaws of the columns and of Prune of a [Postgres]. ExtendsByKey is one of its flaws, too.
const (
	PrunesYoungOnes  Flaw = "prunes-young-ones"  // the dedup window begins at the claim instead of the completion
	ZoneOfTheSession Flaw = "zone-of-the-column" // instants are in a column without time zone
	ColumnOfSeconds  Flaw = "column-of-seconds"  // instants are in a column that rounds to seconds
	ColumnFolds      Flaw = "column-folds"       // keys are in a collation that ignores case
	ColumnPads       Flaw = "column-pads"        // keys are in a column of fixed width, which ignores trailing blanks
	PrunesAnyState   Flaw = "prunes-any-state"   // Prune removes every old record, live claims included
)

// Postgres is a store on Postgres with one table and mostly one statement for each call. It is safe for concurrent use.
type Postgres struct {
	flaw      Flaw
	pool      *pgxpool.Pool
	namespace string
	circuit   circuitBreaker
}

// PostgresContract describes [Postgres]: timestamptz keeps microseconds, and keys must be ASCII.
func PostgresContract() model.Contract {
	return model.Contract{Precision: time.Microsecond, AcceptsKey: checkKey}
}

func checkKey(consumer, id string) error {
	for _, t := range []string{consumer, id} {
		for i := range len(t) {
			if t[i] == 0 || t[i] >= 0x80 {
				return fmt.Errorf("broken: %q does not fit the key column: %w", t, model.ErrRefused)
			}
		}
	}
	return nil
}

// PreparePostgres creates the schema of a namespace with its tables.
func PreparePostgres(ctx context.Context, admin *pgxpool.Pool, flaw Flaw, namespace string) error {
	collation, text, instant := "", `text collate "C"`, "timestamptz"
	switch flaw {
	case ZoneOfTheSession:
		instant = "timestamp"
	case ColumnOfSeconds:
		instant = "timestamptz(0)"
	case ColumnFolds:
		collation = "create collation %[1]s.people (provider = icu, locale = 'und-u-ks-level2', deterministic = false);"
		text = "text collate %[1]s.people"
	case ColumnPads:
		text = "character(2000)"
	}
	_, err := admin.Exec(ctx, fmt.Sprintf("create schema %[1]s;"+collation+`
		create sequence %[1]s.token;
		create table %[1]s.dedup (consumer `+text+`, id `+text+`, state text not null, attempts int not null,
			token bigint not null, claimed `+instant+` not null, until `+instant+`, updated `+instant+` not null, primary key (consumer, id));
		create table %[1]s.ledger (consumer text, id text, effect text, account text, amount bigint)`, namespace))
	return err
}

// DropPostgres removes the schema of a namespace.
func DropPostgres(ctx context.Context, admin *pgxpool.Pool, namespace string) error {
	_, err := admin.Exec(ctx, fmt.Sprintf("drop schema %s cascade", namespace))
	return err
}

// OpenPostgres opens a handle that connects to addr.
func OpenPostgres(ctx context.Context, dsn string, flaw Flaw, namespace, addr string) (*Postgres, error) {
	config, err := pgxpool.ParseConfig(dsn)
	if err != nil {
		return nil, err
	}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return nil, err
	}
	config.ConnConfig.Host, config.ConnConfig.Port = host, uint16(n)
	config.ConnConfig.RuntimeParams["application_name"] = namespace
	if flaw == AcknowledgesEarly {
		config.ConnConfig.RuntimeParams["synchronous_commit"] = "off"
	}
	pool, err := pgxpool.NewWithConfig(ctx, config)
	return &Postgres{flaw: flaw, pool: pool, namespace: namespace}, err
}

// Close closes the connections.
func (p *Postgres) Close() { p.pool.Close() }

func (p *Postgres) sql(text string) string { return fmt.Sprintf(text, p.namespace) }

const columns = "state, attempts, token, until, updated"

func scan(row pgx.Row) (model.Record, error) {
	var r model.Record
	var token int64
	var until *time.Time
	err := row.Scan(&r.State, &r.Attempts, &token, &until, &r.UpdatedAt)
	if until != nil {
		r.LeaseUntil = *until
	}
	r.Token = strconv.FormatInt(token, 10)
	return r, err
}

// Begin claims a message.
func (p *Postgres) Begin(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	for {
		r, claimed, err := p.claim(ctx, consumer, id, now, lease)
		if refused(err) {
			return p.withoutServer(now, lease, err)
		}
		if !errors.Is(err, errVanished) {
			return r, claimed, err
		}
		// A prune removed the record between two statements. Neither has changed anything, so try again.
	}
}

var errVanished = errors.New("broken: the record was pruned between two statements")

func (p *Postgres) claim(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	if p.inTwoStatements() {
		return p.claimInTwoStatements(ctx, consumer, id, now, lease)
	}
	r, err := scan(p.pool.QueryRow(ctx, p.sql(`
		insert into %[1]s.dedup as d values ($1, $2, 'PROCESSING', 1, nextval('%[1]s.token'), $3, $4, $3)
		on conflict (consumer, id) do update set attempts = d.attempts + 1, token = nextval('%[1]s.token'), claimed = $3, until = $4, updated = $3
			where d.state = 'PROCESSING' and d.until <= $3
		returning `+columns), consumer, id, now, now.Add(lease)))
	if err == nil {
		return r, true, nil
	}
	if !errors.Is(err, pgx.ErrNoRows) {
		return model.Record{}, false, err
	}
	r, found, err := p.Lookup(ctx, consumer, id)
	if err == nil && !found {
		return model.Record{}, false, errVanished
	}
	return r, false, err
}

// Lookup reads a record.
func (p *Postgres) Lookup(ctx context.Context, consumer, id string) (model.Record, bool, error) {
	r, err := scan(p.pool.QueryRow(ctx, p.sql(`select `+columns+` from %s.dedup where consumer = $1 and id = $2`), consumer, id))
	if errors.Is(err, pgx.ErrNoRows) {
		return model.Record{}, false, nil
	}
	return r, err == nil, err
}

// Extend makes a lease longer. With ExtendsByKey, a stale owner extends the claim of its successor.
func (p *Postgres) Extend(ctx context.Context, consumer, id string, claim model.Record, now time.Time, lease time.Duration) (model.Record, error) {
	token, err := strconv.ParseInt(claim.Token, 10, 64)
	if err != nil {
		return model.Record{}, model.ErrFenced
	}
	condition := "token = $3"
	if p.flaw == ExtendsByKey {
		condition = "$3::bigint is not null"
	}
	r, err := scan(p.pool.QueryRow(ctx, p.sql(`update %s.dedup set until = greatest(until, $4)
		where consumer = $1 and id = $2 and state = 'PROCESSING' and `+condition+` returning `+columns), consumer, id, token, now.Add(lease)))
	if errors.Is(err, pgx.ErrNoRows) {
		return model.Record{}, model.ErrFenced
	}
	return r, err
}

// Prune removes old DONE records.
func (p *Postgres) Prune(ctx context.Context, before time.Time) (int, error) {
	old := "state = 'DONE' and updated < $1"
	switch p.flaw {
	case PrunesYoungOnes:
		old = "state = 'DONE' and claimed < $1"
	case PrunesAnyState:
		old = "ctid = any (array (select ctid from %[1]s.dedup where updated < $1 limit 1000))"
	}
	tag, err := p.pool.Exec(ctx, p.sql(`delete from %[1]s.dedup where `+old), before)
	return int(tag.RowsAffected()), err
}

// PostgresEffects lists the effects of a namespace.
func PostgresEffects(ctx context.Context, admin *pgxpool.Pool, namespace string) ([]model.Applied, error) {
	rows, err := admin.Query(ctx, fmt.Sprintf("select consumer, id, effect, account, amount from %s.ledger", namespace), pgx.QueryExecModeSimpleProtocol)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (a model.Applied, err error) {
		err = row.Scan(&a.Consumer, &a.MessageID, &a.Effect.ID, &a.Effect.Account, &a.Effect.Amount)
		return a, err
	})
}
