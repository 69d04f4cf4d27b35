package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/model"
)

// inboxFixture is an inbox in a fixture's namespace. {table} in its statements is the inbox table.
type inboxFixture struct {
	*fixture
	*postgres.Inbox
}

func newInboxFixture(t testing.TB, opts postgres.Options) *inboxFixture {
	t.Helper()
	f := newFixture(t)
	f.table = pgx.Identifier{f.namespace, postgres.DefaultInbox}.Sanitize()
	opts.Schema = f.namespace
	inbox, err := postgres.OpenInbox(f.ctx, testDSN(t), postgres.OpenOptions{Options: opts, ApplicationName: f.namespace, Conns: 8})
	must(t, err)
	t.Cleanup(inbox.Close)
	return &inboxFixture{fixture: f, Inbox: inbox}
}

func (f *inboxFixture) applies(t testing.TB, id string, now time.Time, want bool) {
	t.Helper()
	applied, err := f.ApplyOnce(f.ctx, "c", id, now, model.Effect{ID: id, Account: "a", Amount: 1})
	if err != nil || applied != want {
		t.Fatalf("apply %q: %v, %v; want %v", id, applied, err, want)
	}
}

func (f *inboxFixture) marked(t testing.TB, id string, want time.Time) {
	t.Helper()
	record, found, err := f.Inbox.Lookup(f.ctx, "c", id)
	if err != nil || found == want.IsZero() {
		t.Fatalf("lookup %q: %v, %v", id, found, err)
	}
	if found {
		same(t, record, model.Record{State: model.Done, UpdatedAt: want})
	}
}

func (f *inboxFixture) prunes(t testing.TB, before time.Time, want int) {
	t.Helper()
	if n, err := f.Inbox.Prune(f.ctx, before); n != want || err != nil {
		t.Fatalf("pruned %d, %v; want %d", n, err, want)
	}
}

// with opens a second inbox, whose sessions have these settings.
func (f *inboxFixture) with(t testing.TB, settings map[string]string, mode pgx.QueryExecMode) *postgres.Inbox {
	t.Helper()
	config, err := pgxpool.ParseConfig(testDSN(t))
	must(t, err)
	for name, value := range settings {
		config.ConnConfig.RuntimeParams[name] = value
	}
	config.MaxConns, config.ConnConfig.DefaultQueryExecMode = 8, mode
	pool, err := pgxpool.NewWithConfig(f.ctx, config)
	must(t, err)
	t.Cleanup(pool.Close)
	inbox, err := postgres.NewInbox(pool, postgres.Options{Schema: f.namespace})
	must(t, err)
	return inbox
}

func TestInboxAppliesOncePerKey(t *testing.T) {
	f := newInboxFixture(t, postgres.Options{})
	f.marked(t, "m", time.Time{})
	f.applies(t, "m", at(1999), true)
	f.marked(t, "m", at(time.Microsecond))
	f.applies(t, "m", at(time.Hour), false)
	f.applies(t, "m", at(-time.Hour), false)
	f.marked(t, "m", at(time.Microsecond))
	want := model.Applied{Consumer: "c", MessageID: "m", Effect: model.Effect{ID: "m", Account: "a", Amount: 1}}
	if got := f.effects(t, 1)[0]; got != want {
		t.Fatalf("effect %+v, want %+v", got, want)
	}
	keys := [][2]string{{"a|b", "c"}, {"a", "b|c"}, {"a", "B|c"}, {"a", "b|c "}, {"\u00e9", "x"}, {"e\u0301", "x"}}
	for _, k := range keys {
		if applied, err := f.ApplyOnce(f.ctx, k[0], k[1], at(0), model.Effect{ID: "e"}); !applied || err != nil {
			t.Fatalf("apply %q: applied %v, error %v; want it applied", k, applied, err)
		}
	}

	// A store in the same namespace does not know the inbox's marks. Both write to the same ledger.
	r := f.begin(t, "m", at(0), lease)
	must(t, f.CommitEffect(f.ctx, "c", "m", r, at(0), model.Effect{ID: "of the store"}))
	f.effects(t, len(keys)+2)
}

func TestOneOfSixConcurrentCallsApplies(t *testing.T) {
	f := newInboxFixture(t, postgres.Options{})
	rounds := 0
	for name, settings := range sessions() {
		inbox := f.with(t, settings, pgx.QueryExecModeCacheStatement)
		for range 15 {
			id := fmt.Sprint(name, rounds)
			rounds++
			var applied atomic.Int64
			var errs [6]error
			together(len(errs), func(i int) {
				yes, err := inbox.ApplyOnce(f.ctx, "c", id, at(0), model.Effect{ID: fmt.Sprint(id, "/", i)})
				if errs[i] = err; yes {
					applied.Add(1)
				}
			})
			must(t, errors.Join(errs[:]...))
			if applied.Load() != 1 {
				t.Fatalf("%s was applied %d times", id, applied.Load())
			}
		}
	}
	f.effects(t, rounds)
}

func TestApplyWaitsForOpenTransaction(t *testing.T) {
	const insert = "insert into {table} (consumer, message_id, applied_at) values ('c', 'm', $1)"
	const remove = "delete from {table} where applied_at = $1"
	f := newInboxFixture(t, postgres.Options{})
	type answer struct {
		applied bool
		err     error
	}
	for session, settings := range sessions() {
		inbox := f.with(t, settings, pgx.QueryExecModeCacheStatement)
		for name, c := range map[string]struct {
			there     bool
			statement string
			commit    bool
			applied   bool
		}{
			"a mark":               {false, insert, true, false},
			"a mark, rolled back":  {false, insert, false, true},
			"a prune":              {true, remove, true, true},
			"a prune, rolled back": {true, remove, false, false},
		} {
			t.Run(name+", "+session, func(t *testing.T) {
				f.empty(t)
				if c.there {
					f.exec(t, insert, at(0))
				}
				tx := f.inTx(t, c.statement, at(0))
				answers := make(chan answer, 1)
				go func() {
					applied, err := inbox.ApplyTx(f.ctx, "c", "m", at(1), func(pgx.Tx) error { return nil })
					answers <- answer{applied, err}
				}()
				f.awaitBlocked(t, pidOf(tx))
				if c.commit {
					must(t, tx.Commit(f.ctx))
				} else {
					must(t, tx.Rollback(f.ctx))
				}
				if a := <-answers; a.err != nil || a.applied != c.applied {
					t.Fatalf("ApplyTx returned %+v, want applied %v", a, c.applied)
				}
				f.marked(t, "m", at(0))
			})
		}
	}
}

func TestFailedApplyTxRollsBack(t *testing.T) {
	errWork := errors.New("no stock")
	f := newInboxFixture(t, postgres.Options{})
	again := "insert into " + f.table + " (consumer, message_id, applied_at) values ('c', $1, now())"
	for name, work := range map[string]func(id string, tx pgx.Tx) error{
		"the function fails":          func(id string, tx pgx.Tx) error { return errors.Join(f.effect(tx, id), errWork) },
		"a unique violation":          func(id string, tx pgx.Tx) error { _, err := tx.Exec(f.ctx, again, id); return err },
		"an ignored unique violation": func(id string, tx pgx.Tx) error { _, _ = tx.Exec(f.ctx, again, id); return nil },
		"the function commits":        func(id string, tx pgx.Tx) error { _ = f.effect(tx, id); return tx.Commit(f.ctx) },
		"the function rolls back":     func(id string, tx pgx.Tx) error { _ = f.effect(tx, id); return tx.Rollback(f.ctx) },
	} {
		applied, err := f.ApplyTx(f.ctx, "c", name, at(0), func(tx pgx.Tx) error { return work(name, tx) })
		if err == nil || applied || model.OutcomeOf(err) != model.NotApplied {
			t.Fatalf("%s: applied %v, error %v, outcome %v", name, applied, err, model.OutcomeOf(err))
		}
		if strings.HasSuffix(name, "fails") {
			wantIs(t, err, errWork)
		}
		f.marked(t, name, time.Time{})
	}
	func() {
		defer func() {
			if recover() != "boom" {
				t.Error("the panic did not reach the caller")
			}
		}()
		_, _ = f.ApplyTx(f.ctx, "c", "m", at(0), func(tx pgx.Tx) error { _ = f.effect(tx, "m"); panic("boom") })
	}()
	f.marked(t, "m", time.Time{})
	ctx, cancel := context.WithCancel(f.ctx)
	_, err := f.ApplyTx(ctx, "c", "m", at(0), func(pgx.Tx) error { cancel(); return nil })
	wantIs(t, err, context.Canceled)
	f.effects(t, 0)

	ran := 0
	for _, want := range []bool{true, false} {
		applied, err := f.ApplyTx(f.ctx, "c", "m", at(0), func(tx pgx.Tx) error { ran++; return f.effect(tx, "m") })
		if err != nil || applied != want {
			t.Fatalf("applied %v, error %v; want %v", applied, err, want)
		}
	}
	if ran != 1 {
		t.Fatalf("work ran %d times", ran)
	}
	f.effects(t, 1)
}

// A deferred trigger makes the commit fail, after all statements have succeeded.
func TestFailureAtCommitLeavesNoMark(t *testing.T) {
	f := newInboxFixture(t, postgres.Options{})
	schema := pgx.Identifier{f.namespace}.Sanitize()
	f.exec(t, "create function "+schema+".no() returns trigger language plpgsql as $$ begin raise exception 'not at commit'; end $$")
	f.exec(t, "create constraint trigger late after insert on {table} deferrable initially deferred for each row execute function "+schema+".no()")
	applied, err := f.ApplyOnce(f.ctx, "c", "m", at(0), model.Effect{ID: "e"})
	if applied || err == nil || model.OutcomeOf(err) != model.NotApplied {
		t.Fatalf("applied %v, error %v", applied, err)
	}
	f.marked(t, "m", time.Time{})
	f.effects(t, 0)
}

func TestApplyTxIdleTimeout(t *testing.T) {
	f := newInboxFixture(t, postgres.Options{CommitIdleTimeout: 50 * time.Millisecond})
	applied, err := f.ApplyTx(f.ctx, "c", "m", at(0), func(tx pgx.Tx) error {
		if err := f.effect(tx, "stalled"); err != nil {
			return err
		}
		f.applies(t, "m", at(1*time.Second), true) // waits until the server has ended the transaction
		return nil
	})
	if applied || !strings.Contains(fmt.Sprint(err), "CommitIdleTimeout") {
		t.Fatalf("got %v, want an error that names the option", err)
	}
	f.marked(t, "m", at(1*time.Second))
	f.effects(t, 1)
}

func TestInboxPruneRemovesOnlyOldMarks(t *testing.T) {
	for _, batch := range []int{2, 100} {
		f := newInboxFixture(t, postgres.Options{PruneBatch: batch})
		f.prunes(t, at(time.Hour), 0)
		for i := range 5 {
			f.applies(t, fmt.Sprint("m", i), at(time.Duration(i)*time.Microsecond), true)
		}
		r := f.fill(t, "in the store", at(0))
		f.prunes(t, at(0), 0)
		f.prunes(t, at(2999), 2)
		f.marked(t, "m2", at(2*time.Microsecond))
		f.applies(t, "m2", at(time.Hour), false)
		f.applies(t, "m0", at(time.Hour), true)
		f.prunes(t, at(3000), 1)
		f.prunes(t, at(time.Hour), 2)
		f.stands(t, "in the store", r)
		f.prunes(t, at(time.Hour+time.Microsecond), 1)
		f.effects(t, 6)
	}
}

// Prune must end, even if another worker applies old messages as fast as Prune removes their marks.
func TestInboxPruneSkipsNewMarks(t *testing.T) {
	f := newInboxFixture(t, postgres.Options{PruneBatch: 1})
	for i := range 3 {
		f.applies(t, fmt.Sprint("m", i), at(time.Duration(i)*time.Microsecond), true)
	}
	tx := f.inTx(t, "select from {table} where message_id = 'm1' for update")
	answers := make(chan pruned, 1)
	go func() {
		n, err := f.Inbox.Prune(f.ctx, at(time.Hour))
		answers <- pruned{n, err}
	}()
	f.awaitBlocked(t, pidOf(tx))
	f.applies(t, "late", at(time.Minute), true)
	must(t, tx.Commit(f.ctx))
	if a := <-answers; a.err != nil || a.n != 3 {
		t.Fatalf("%+v, want 3", a)
	}
	f.marked(t, "late", at(time.Minute))
}

func TestConcurrentInboxPrunesCountEachMarkOnce(t *testing.T) {
	f := newInboxFixture(t, postgres.Options{PruneBatch: 7})
	const old, busy = 200, 40
	f.exec(t, `insert into {table} (consumer, message_id, applied_at)
		select 'c', 'old' || i, $1::timestamptz - interval '1 day' from generate_series(1, $2::int) i`, at(0), old)
	var removed atomic.Int64
	errs := make([]error, 5)
	together(len(errs), func(i int) {
		if i < 3 {
			n, err := f.Inbox.Prune(f.ctx, at(0))
			removed.Add(int64(n))
			errs[i] = err
			return
		}
		for n := range busy { // new messages, and old ones, which may arrive before or after the prune
			applied, err := f.ApplyOnce(f.ctx, "c", fmt.Sprint("new", i, "/", n), at(0), model.Effect{ID: "e"})
			if err == nil && !applied {
				err = errors.New("not applied")
			}
			_, dup := f.ApplyOnce(f.ctx, "c", fmt.Sprint("old", n), at(0), model.Effect{ID: "e"})
			errs[i] = errors.Join(errs[i], err, dup)
		}
	})
	must(t, errors.Join(errs...))
	if removed.Load() != old {
		t.Fatalf("three concurrent prunes report %d removals in total, want %d", removed.Load(), old)
	}
}

func TestInboxRecoversFromChangedColumnType(t *testing.T) {
	f := newInboxFixture(t, postgres.Options{})
	orders := pgx.Identifier{f.namespace, "orders"}.Sanitize()
	var sessions []uint32
	insert := func(tx pgx.Tx) error {
		sessions = append(sessions, tx.Conn().PgConn().PID())
		_, err := tx.Exec(f.ctx, "insert into "+orders+" values (@body)", pgx.NamedArgs{"body": "{}"})
		return err
	}
	inSavepoint := func(tx pgx.Tx) error { return pgx.BeginFunc(f.ctx, tx, insert) }
	for _, mode := range []pgx.QueryExecMode{pgx.QueryExecModeCacheStatement, pgx.QueryExecModeCacheDescribe} {
		for name, work := range map[string]func(pgx.Tx) error{"direct": insert, "savepoint": inSavepoint} {
			sessions = nil
			inbox := f.with(t, nil, mode)
			deliver := func(id string) error {
				_, err := inbox.ApplyTx(f.ctx, name+mode.String(), id, at(1), work)
				return err
			}
			f.exec(t, "create table "+orders+" (body text)")
			must(t, deliver("before"))
			f.exec(t, "alter table "+orders+" alter body type jsonb using body::jsonb")
			_ = deliver("after") // it meets the old description
			if err := deliver("after"); err != nil {
				t.Errorf("%v, %s: the redelivery failed: %v", mode, name, err)
			}
			if len(slices.Compact(sessions)) != 1 {
				t.Errorf("%v, %s: the failure has cost a connection", mode, name)
			}
			f.exec(t, "drop table "+orders)
		}
	}
}
