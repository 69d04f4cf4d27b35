package postgres

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// statements are the SQL texts of one store, with its table names. A text is also the name of the prepared statement on
// each connection.
type statements struct {
	claim, reread, lookup      string
	ownerless                  string
	complete, completeClaim    string
	begin, fence, explainFence string
	release, extend            string
	bury, replay               string
	ledger, prune              string
}

func newStatements(o Options) statements {
	names := o.names()
	return statements{
		claim:         names.Replace(claimSQL),
		reread:        names.Replace(rereadSQL),
		ownerless:     names.Replace(ownerlessSQL),
		lookup:        names.Replace(lookupSQL),
		complete:      names.Replace(completeSQL),
		completeClaim: names.Replace(completeClaimSQL),
		begin:         beginSQL,
		fence:         names.Replace(fenceSQL),
		explainFence:  names.Replace(explainFenceSQL),
		release:       names.Replace(releaseSQL),
		extend:        names.Replace(extendSQL),
		bury:          names.Replace(burySQL),
		replay:        names.Replace(replaySQL),
		ledger:        names.Replace(ledgerSQL),
		prune:         names.Replace(pruneSQL),
	}
}

// all lists the statements that a warm connection has prepared.
func (s statements) all() []string {
	return []string{isolationSQL, s.claim, s.reread, s.lookup, s.complete, s.completeClaim, s.begin, s.fence, s.explainFence,
		s.release, s.extend, s.bury, s.replay, s.ledger, s.prune, s.ownerless}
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
		if err := prepare(ctx, conn.Conn(), h.texts); err != nil {
			return fmt.Errorf("postgres: warm: %w", err)
		}
	}
	return nil
}

// prepare prepares each text under its own name. pgx finds such a statement before it looks into its statement cache,
// and the cache never evicts it.
func prepare(ctx context.Context, conn *pgx.Conn, texts []string) error {
	if conn.Config().DefaultQueryExecMode != pgx.QueryExecModeCacheStatement {
		return nil // the other modes exist to avoid named statements
	}
	for _, text := range texts {
		if _, err := conn.Prepare(ctx, text, text); err != nil {
			return err
		}
	}
	return nil
}
