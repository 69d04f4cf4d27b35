package pgserver

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

// Replication says when the primary of a [Pair] acknowledges a commit.
type Replication int

const (
	// Asynchronous is Postgres's default: the primary does not wait for its standby.
	Asynchronous Replication = iota
	// Synchronous waits until the standby has stored the commit.
	Synchronous
)

// replicationPollInterval is for states of a standby that Postgres does not announce.
const replicationPollInterval = 5 * time.Millisecond

// Pair is a primary with a streaming standby, both private processes. Pass it to postgres.Harness in place of a server, and the
// kit tests failovers. Its methods may be called from several goroutines.
type Pair struct {
	replication Replication
	urls        map[*server.Server]string // the standby is a copy, so it has the first primary's password
	dsn         string

	mu               sync.Mutex
	primary, standby *server.Server
}

// StartPair starts a primary and a standby that has all of its data. The error is a backend.Absent if Postgres is not installed.
//
//	pair, err := pgserver.StartPair(ctx, pgserver.Options{}, pgserver.Asynchronous)
//	// check err, and close the pair at the end
//	h := postgres.Harness(t, pair, tables)
//	h.ExternalSystem = nil // external effects must outlive the primary
//
// With [Asynchronous], the kit shows a lost DONE and a repeated external effect. With [Synchronous], each guaranteed effect happens once.
func StartPair(ctx context.Context, o Options, r Replication) (*Pair, error) {
	if err := server.Validate(o); err != nil {
		return nil, err
	}
	if o.Force == server.KindDSN {
		return nil, server.Missing(o, server.NamePostgres, "a failover pair needs private processes, and "+server.EnvBackend+"=dsn forbids them")
	}
	ctx, cancel := context.WithTimeout(ctx, 2*server.StartTimeout(o))
	defer cancel()
	opener := server.Opener{Name: server.NamePostgres, Start: start}
	primary, err := opener.OpenProcess(ctx, o, server.PairNeedsProcesses)
	if err != nil {
		return nil, err
	}
	standby, err := opener.OpenProcess(ctx, o, server.PairNeedsProcesses)
	if err != nil {
		return nil, errors.Join(err, primary.Close())
	}
	dsnAt := func(hosts string) string { return strings.Replace(primary.DSN(), primary.Addr, hosts, 1) }
	both := dsnAt(primary.Addr + "," + standby.Addr)
	both = strings.Replace(both, "&target_session_attrs=any", "", 1) // see environmentOverrides
	p := &Pair{
		replication: r,
		primary:     primary,
		standby:     standby,
		urls:        map[*server.Server]string{primary: primary.DSN(), standby: dsnAt(standby.Addr)},
		dsn:         both + "&target_session_attrs=primary",
	}
	if err := p.Restore(ctx); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}

// DSN names both servers, so that pgx finds the current primary. Never print it: it holds a password.
func (p *Pair) DSN() string { return p.dsn }

// Harness returns a harness that reaches the current primary and can fail over.
func (p *Pair) Harness() adapters.Harness {
	p.mu.Lock()
	defer p.mu.Unlock()
	return adapters.Harness{
		Upstream:      p.primary.Addr,
		ServerVersion: p.primary.Version,
		Server:        adapters.Server{Lag: p.Lag, Failover: p.Failover, Restore: p.Restore},
	}
}

// String describes the pair.
func (p *Pair) String() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return fmt.Sprintf("%v, with a standby at %s", p.primary, p.standby.Addr)
}

// Close stops both servers.
func (p *Pair) Close() error {
	return p.exclusively("close", func() error { return errors.Join(p.primary.Close(), p.standby.Close()) })
}

// Lag makes the standby fall as far behind as it can while the primary keeps acknowledging commits. An asynchronous standby
// receives no later commit. A synchronous one stores them, but stops applying them.
func (p *Pair) Lag(ctx context.Context) error {
	return p.exclusively("lag", func() error {
		if p.replication == Synchronous {
			return p.await(ctx, p.standby, "pg_is_wal_replay_paused()", "SELECT pg_wal_replay_pause()")
		}
		// The standby first receives all earlier commits, and is then disconnected.
		const (
			notePosition = "SELECT set_config('effectonce.lsn', pg_current_wal_flush_lsn()::text, false)"
			caughtUp     = "EXISTS (SELECT FROM pg_stat_replication WHERE flush_lsn >= current_setting('effectonce.lsn')::pg_lsn)"
			disconnect   = "ALTER SYSTEM SET primary_conninfo = ''"
			disconnected = "NOT EXISTS (SELECT FROM pg_stat_wal_receiver)"
		)
		if err := p.await(ctx, p.primary, caughtUp, notePosition); err != nil {
			return err
		}
		return p.await(ctx, p.standby, disconnected, disconnect, reload)
	})
}

// Failover kills the primary (SIGKILL) and promotes the standby with the log that it has. It returns the address of the new
// primary, which runs without a standby until Restore.
func (p *Pair) Failover(ctx context.Context) (addr string, err error) {
	err = p.exclusively("failover", func() error {
		if err := p.await(ctx, p.standby, "true", "ALTER SYSTEM RESET synchronous_standby_names", reload); err != nil {
			return fmt.Errorf("no standby; call Restore first: %w", err)
		}
		if err := p.primary.Kill(ctx); err != nil {
			return err
		}
		p.primary, p.standby = p.standby, p.primary
		addr = p.primary.Addr
		return p.await(ctx, p.primary, "NOT pg_is_in_recovery()", "SELECT pg_wal_replay_resume()", "SELECT pg_promote(false)")
	})
	return addr, err
}

// Restore makes the other server a new standby of the current primary.
func (p *Pair) Restore(ctx context.Context) error {
	return p.exclusively("restore", func() error {
		if err := cloneAsStandby(ctx, p.primary, p.standby); err != nil {
			return err
		}
		names, state := "", "async"
		if p.replication == Synchronous {
			names, state = "*", "sync"
		}
		setNames := "ALTER SYSTEM SET synchronous_standby_names = '" + names + "'"
		streaming := "EXISTS (SELECT FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = '" + state + "')"
		if err := p.await(ctx, p.primary, streaming, setNames, reload); err != nil {
			return err
		}
		// Commits begin to wait only when the checkpointer has read the setting, which it does before a checkpoint.
		return p.await(ctx, p.primary, "true", "CHECKPOINT")
	})
}

const reload = "SELECT pg_reload_conf()"

func (p *Pair) exclusively(op string, do func() error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := do(); err != nil {
		return fmt.Errorf("backend: postgres pair: %s: %w", op, err)
	}
	return nil
}

// await runs the statements on one server, and then waits until the condition holds there.
func (p *Pair) await(ctx context.Context, s *server.Server, condition string, statements ...string) error {
	conn, err := pgx.Connect(ctx, p.urls[s])
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	for _, statement := range statements {
		if _, err := conn.Exec(ctx, statement); err != nil {
			return err
		}
	}
	for {
		var holds bool
		if err := conn.QueryRow(ctx, "SELECT "+condition).Scan(&holds); err != nil {
			return fmt.Errorf("wait until %s: %w", condition, err)
		}
		if holds {
			return nil
		}
		time.Sleep(replicationPollInterval)
	}
}
