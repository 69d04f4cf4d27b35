package postgres

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// statements maps each SQL template of a handle to its text, which has the handle's table names. A text is also the name of
// the prepared statement on each connection.
type statements map[string]string

// render adds isolationSQL, because every handle needs it.
func render(names *strings.Replacer, templates ...string) statements {
	s := statements{isolationSQL: isolationSQL}
	for _, template := range templates {
		s[template] = names.Replace(template)
	}
	return s
}

func storeStatements(o Options) statements {
	return render(o.names(), claimSQL, rereadSQL, ownerlessSQL, lookupSQL, completeSQL, completeClaimSQL,
		beginSQL, fenceSQL, explainFenceSQL, releaseSQL, extendSQL, burySQL, replaySQL, ledgerSQL, pruneSQL)
}

// warm implements Warm for the store and the inbox.
func (h *handle) warm(ctx context.Context) error {
	h.warming.Lock()
	defer h.warming.Unlock()
	wanted := 1
	if h.owned {
		wanted = int(h.pool.Config().MaxConns)
	}
	conns := h.pool.AcquireAllIdle(ctx)
	defer func() {
		for _, conn := range conns {
			conn.Release()
		}
	}()
	for len(conns) < wanted {
		conn, err := h.pool.Acquire(ctx)
		if err != nil {
			return notSent("warm", err)
		}
		conns = append(conns, conn)
	}
	for _, conn := range conns {
		if err := prepare(ctx, conn.Conn(), h.sql); err != nil {
			return fmt.Errorf("postgres: warm: %w", err)
		}
	}
	return nil
}

// prepare prepares each text under its own name. pgx finds such a statement before it looks into its statement cache,
// and the cache never evicts it.
func prepare(ctx context.Context, conn *pgx.Conn, sql statements) error {
	if conn.Config().DefaultQueryExecMode != pgx.QueryExecModeCacheStatement {
		return nil // the other modes exist to avoid named statements
	}
	for _, text := range slices.Sorted(maps.Values(sql)) { // sorted, so that runs repeat
		if _, err := conn.Prepare(ctx, text, text); err != nil {
			return err
		}
	}
	return nil
}
