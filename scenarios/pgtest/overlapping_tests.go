package pgtest

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
)

// Tests that migrate at the same time may create and alter the same role.

// repeatAfterRace sends a statement after a savepoint, and again if it lost a race for a role with another test.
func (s *session) repeatAfterRace(ctx context.Context, send func() error) error {
	savepoint, sawDuplicate := "SAVEPOINT effectonce_statement", false
	for {
		if err := s.exec(ctx, savepoint); err != nil {
			return err
		}
		err := send()
		switch e, _ := errors.AsType[*pgconn.PgError](err); {
		case e != nil && e.Code == duplicateObject && e.Routine == "CreateRole" && !sawDuplicate:
			sawDuplicate = true // a DO block may have looked just before the role came
		case e == nil || !lostRace(e):
			return err
		}
		savepoint = "ROLLBACK TO effectonce_statement"
	}
}

// lostRace reports whether the statement waited for another transaction that then committed the same row of a shared catalog.
func lostRace(e *pgconn.PgError) bool {
	isShared := slices.ContainsFunc(sharedCatalogs(), func(c catalog) bool { return c.name == e.TableName })
	return e.Code == uniqueViolation && e.SchemaName == "pg_catalog" && isShared || strings.HasPrefix(e.Routine, "simple_heap_") && strings.HasPrefix(e.Message, "tuple concurrently")
}

// releaseRoles commits the transaction so far and goes on in a new one, because another test with the same role would wait for its
// end. The commit is left out if it would drop a temporary table, close a cursor or check a deferred constraint.
func (s *session) releaseRoles(ctx context.Context) error {
	if s.retire != nil || s.rollsBack || s.tx.setsConstraints {
		return nil
	}
	pinned, err := queryText(ctx, s.conn, `SELECT FROM pg_class WHERE relnamespace = pg_my_temp_schema() UNION SELECT FROM pg_cursors WHERE name <> ''
		UNION SELECT FROM pg_trigger JOIN pg_locks ON relation = tgrelid WHERE tgdeferrable AND pid = pg_backend_pid() AND mode = 'RowExclusiveLock'`)
	if err != nil || pinned != nil {
		return err
	}
	restore, err := s.saveSettings(ctx)
	if err != nil {
		return err
	}
	s.tx.split, s.tx.maySetPassword = true, false
	return s.exec(ctx, "COMMIT AND CHAIN; "+restore)
}

// noteSettings notes those that a statement may set, and that the server does not list.
func (s *session) noteSettings(st sqlscript.Statement) {
	text := strings.ToLower(st.Text)
	s.tx.setsConstraints = s.tx.setsConstraints || strings.Contains(text, "set constraints")
	if !strings.Contains(text, "local") && !strings.Contains(text, "set_config") {
		return
	}
	for _, found := range regexp.MustCompile(`(?:set\s+local\s+|set_config\s*\(\s*')(\w+\.[\w.]+)`).FindAllStringSubmatch(text, -1) {
		s.custom = append(s.custom, found[1])
	}
}

// saveSettings returns statements that set the present settings again, until the end of the transaction. The role comes last.
func (s *session) saveSettings(ctx context.Context) (string, error) {
	rows, err := queryText(ctx, s.conn, `SELECT string_agg(format('SELECT set_config(%L, %L, true)', name, value), ';' ORDER BY n)
		FROM unnest(ARRAY(SELECT name FROM pg_settings WHERE source = 'session' AND name !~ '^transaction_')
			|| '{`+strings.Join(append(slices.Clone(s.custom), "session_authorization", "role"), ",")+`}'::text[]) WITH ORDINALITY s(name, n),
			current_setting(name, true) value WHERE value IS NOT NULL`)
	if err != nil {
		return "", err
	}
	return asLogin + rows[0][0], nil
}
