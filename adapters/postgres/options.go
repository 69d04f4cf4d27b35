package postgres

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"
)

// The defaults for zero fields of [Options].
const (
	DefaultSchema            = "effectonce"
	DefaultTable             = "dedup"
	DefaultLedger            = "dedup_ledger"
	DefaultInbox             = DefaultTable + inboxSuffix
	DefaultPruneBatch        = 1000
	DefaultCommitIdleTimeout = 30 * time.Second
)

const (
	// maxIdentifier is Postgres' NAMEDATALEN-1. The server cuts longer names silently, so two stores could share a
	// table.
	maxIdentifier = 63
	// maxTable leaves room for the longest suffix of a derived name.
	maxTable = maxIdentifier - len("_token_seq")
	// maxInbox leaves room for the index's suffix. The longest table name with inboxSuffix still fits.
	maxInbox    = maxIdentifier - len(indexSuffix)
	inboxSuffix = "_inbox"
	indexSuffix = "_old"
	// maxPruneBatch limits the row locks and the WAL of one batch.
	maxPruneBatch = 100_000

	versionTable = "effectonce_migrations"
)

// Options name the tables of a store and an inbox, and set their limits. The zero value is usable.
type Options struct {
	// Schema, Table and Ledger are plain names, not SQL: they are quoted as needed. The ledger holds the effects of
	// CommitEffect and ApplyOnce.
	Schema, Table, Ledger string
	// Inbox is the table of [Inbox]. Default: Table followed by "_inbox".
	Inbox string
	// PruneBatch is the maximum number of records that one transaction of Prune removes: 1 to 100,000.
	PruneBatch int
	// CommitIdleTimeout is the idle timeout of the transaction in CommitTx and ApplyTx, at least 1ms. If the client sends no
	// statement for that long, the server ends the session. Until then other calls for the same key wait.
	CommitIdleTimeout time.Duration

	_ struct{}
}

func (o Options) withDefaults() Options {
	o.Schema = cmp.Or(o.Schema, DefaultSchema)
	o.Table = cmp.Or(o.Table, DefaultTable)
	o.Ledger = cmp.Or(o.Ledger, DefaultLedger)
	o.Inbox = cmp.Or(o.Inbox, o.Table+inboxSuffix)
	o.PruneBatch = cmp.Or(o.PruneBatch, DefaultPruneBatch)
	o.CommitIdleTimeout = cmp.Or(o.CommitIdleTimeout, DefaultCommitIdleTimeout)
	return o
}

// Validate returns an error that names the first invalid field.
func (o Options) Validate() error {
	o = o.withDefaults()
	for _, name := range []struct {
		field, value string
		limit        int
	}{{"Schema", o.Schema, maxIdentifier}, {"Table", o.Table, maxTable}, {"Ledger", o.Ledger, maxIdentifier}, {"Inbox", o.Inbox, maxInbox}} {
		if err := checkName(name.value, name.limit); err != nil {
			return fmt.Errorf("postgres: options: %s %w", name.field, err)
		}
	}
	tables := []string{o.Table, o.Ledger, o.Inbox, versionTable}
	slices.Sort(tables)
	switch {
	case strings.HasPrefix(o.Schema, "pg_"):
		return fmt.Errorf("postgres: options: Schema %q: the server reserves names that begin with pg_", o.Schema)
	case len(slices.Compact(tables)) < 4:
		return fmt.Errorf("postgres: options: Table %q, Ledger %q, Inbox %q and %q must be four different names", o.Table, o.Ledger, o.Inbox, versionTable)
	case o.PruneBatch < 1 || o.PruneBatch > maxPruneBatch:
		return fmt.Errorf("postgres: options: PruneBatch %d is not within 1 and %d", o.PruneBatch, maxPruneBatch)
	case o.CommitIdleTimeout < time.Millisecond || o.CommitIdleTimeout > math.MaxInt32*time.Millisecond:
		return fmt.Errorf("postgres: options: CommitIdleTimeout %v is not within 1ms and %v", o.CommitIdleTimeout, math.MaxInt32*time.Millisecond)
	}
	return nil
}

func checkName(name string, limit int) error {
	switch {
	case len(name) > limit:
		return fmt.Errorf("%q has %d bytes, the limit is %d", name, len(name), limit)
	case !utf8.ValidString(name):
		return errors.New("is not valid UTF-8")
	case strings.ContainsRune(name, 0):
		return errors.New("contains NUL")
	}
	return nil
}

// names replaces placeholders such as {table} in SQL text by quoted names. It replaces in one pass, so a name that
// looks like a placeholder stays a name.
func (o Options) names() *strings.Replacer {
	quoted := func(name string) string { return pgx.Identifier{o.Schema, name}.Sanitize() }
	return strings.NewReplacer(
		"{schema}", pgx.Identifier{o.Schema}.Sanitize(),
		"{table}", quoted(o.Table),
		"{table_text}", literal(quoted(o.Table)),
		"{states_check}", pgx.Identifier{o.Table + "_states"}.Sanitize(),
		"{inbox}", quoted(o.Inbox),
		"{inbox_index}", pgx.Identifier{o.Inbox + indexSuffix}.Sanitize(),
		"{prune_index}", pgx.Identifier{o.Table + "_prune"}.Sanitize(),
		"{ledger}", quoted(o.Ledger),
		"{versions}", quoted(versionTable),
		"{seed}", "'"+strconv.FormatInt(o.lockSeed(), 10)+"'::bigint",
		"{batch}", strconv.Itoa(o.PruneBatch),
	)
}

// literal quotes a string for SQL. It relies on standard_conforming_strings, the server's default.
func literal(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// lockSeed makes the advisory locks of two tables in one database differ.
func (o Options) lockSeed() int64 {
	h := fnv.New64a()
	h.Write([]byte(o.Schema + "\x00" + o.Table))
	return int64(h.Sum64())
}
