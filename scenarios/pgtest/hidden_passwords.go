package pgtest

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// Only a superuser sees passwords. For other users, the row lock tells which roles a transaction has updated. The witness updates
// each role in a transaction that it rolls back. If it has to wait for the migration, the migration has updated that role.

func (s *session) refuseHiddenChanges(ctx context.Context, roles []string) error {
	for _, role := range roles {
		updated, err := s.hasUpdated(ctx, role)
		if err != nil {
			return err
		}
		if updated {
			return s.refuseOrRetire("it writes to the role " + role + ", whose password only a superuser can compare")
		}
	}
	return nil
}

// blocksWitness returns whether the witness waits for this session, directly or indirectly. It is NULL if the witness is not waiting.
const blocksWitness = `WITH RECURSIVE b(pid) AS (SELECT unnest(pg_blocking_pids(%d)) UNION SELECT unnest(pg_blocking_pids(pid)) FROM b)
	SELECT bool_or(pid = pg_backend_pid()) FROM b`

func (s *session) hasUpdated(ctx context.Context, role string) (bool, error) {
	const lockPollInterval = time.Millisecond
	witness, err := s.openWitness(ctx)
	if err != nil {
		return false, err
	}
	update := "ALTER ROLE " + pgx.Identifier{role}.Sanitize()
	if role == s.config.User {
		update += " PASSWORD NULL" // the only update that needs no CREATEROLE
	}
	done := make(chan error, 1)
	updating, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		done <- witness.Exec(updating, "BEGIN READ WRITE; SET LOCAL lock_timeout = 0; "+update+"; ROLLBACK").Close()
	}()
	for {
		select {
		case err := <-done:
			if isRoleOutOfReach(err) {
				err = witness.Exec(ctx, "ROLLBACK").Close()
			}
			return false, err
		case <-time.After(lockPollInterval):
		}
		rows, err := queryText(ctx, s.conn, fmt.Sprintf(blocksWitness, witness.PID()))
		if err == nil && rows[0][0] == "" {
			continue // the witness is not waiting
		}
		cancel()
		<-done
		s.closeWitness(ctx)
		if err != nil {
			return false, err
		}
		return rows[0][0] == "t", nil
	}
}

func isRoleOutOfReach(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return false
	}
	switch e.Code {
	case insufficientPrivilege, reservedName, undefinedObject:
		return true
	}
	return lostRace(e)
}
