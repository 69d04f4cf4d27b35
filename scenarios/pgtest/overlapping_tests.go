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

func (s *session) repeatAfterRace(ctx context.Context, send func() error) error {
	savepoint := "SAVEPOINT effectonce_statement"
	sawDuplicate := false
	for {
		if err := s.exec(ctx, savepoint); err != nil {
			return err
		}
		err := send()
		e, ok := errors.AsType[*pgconn.PgError](err)
		if !ok {
			return err
		}
		roleExists := e.Code == duplicateObject && e.Routine == "CreateRole"
		if roleExists && !sawDuplicate {
			// A DO block may have checked for the role just before another test created it, so it gets one more try.
			sawDuplicate = true
		} else if !lostRace(e) {
			return err
		}
		savepoint = "ROLLBACK TO effectonce_statement"
	}
}

func lostRace(e *pgconn.PgError) bool {
	isShared := slices.ContainsFunc(sharedCatalogs(), func(c catalog) bool { return c.name == e.TableName })
	if e.Code == uniqueViolation && e.SchemaName == "pg_catalog" && isShared {
		return true // both have inserted the row
	}
	return strings.HasPrefix(e.Routine, "simple_heap_") && strings.HasPrefix(e.Message, "tuple concurrently")
}

// releaseRoles commits the transaction so far and goes on in a new one, because another test with the same role would wait for its
// end. The commit is left out if it would drop a temporary table, close a cursor or check a deferred constraint.
func (s *session) releaseRoles(ctx context.Context) error {
	if s.retire != nil || s.rollsBack || s.tx.setsConstraints {
		return nil
	}
	obstacles, err := queryText(ctx, s.conn, `SELECT FROM pg_class WHERE relnamespace = pg_my_temp_schema() UNION SELECT FROM pg_cursors WHERE name <> ''
		UNION SELECT FROM pg_trigger JOIN pg_locks ON relation = tgrelid WHERE tgdeferrable AND pid = pg_backend_pid() AND mode = 'RowExclusiveLock'`)
	if err != nil || obstacles != nil {
		return err
	}
	restore, err := s.saveSettings(ctx)
	if err != nil {
		return err
	}
	s.tx.partlyCommitted = true
	s.tx.maySetPassword = false
	return s.exec(ctx, "COMMIT AND CHAIN; "+restore)
}

// noteSettings notes the settings that a statement may set and that pg_settings does not list: SET CONSTRAINTS, and custom ones.
func (s *session) noteSettings(st sqlscript.Statement) {
	text := strings.ToLower(st.Text)
	if strings.Contains(text, "set constraints") {
		s.tx.setsConstraints = true
	}
	if !strings.Contains(text, "local") && !strings.Contains(text, "set_config") {
		return
	}
	customSetting := regexp.MustCompile(`(?:set\s+local\s+|set_config\s*\(\s*')(\w+\.[\w.]+)`)
	for _, found := range customSetting.FindAllStringSubmatch(text, -1) {
		s.customSettings = append(s.customSettings, found[1])
	}
}

// saveSettings returns statements that set the present settings again, until the end of the transaction. The role comes last.
func (s *session) saveSettings(ctx context.Context) (string, error) {
	unlisted := append(slices.Clone(s.customSettings), "session_authorization", "role")
	rows, err := queryText(ctx, s.conn, `SELECT string_agg(format('SELECT set_config(%L, %L, true)', name, value), ';' ORDER BY n)
		FROM unnest(ARRAY(SELECT name FROM pg_settings WHERE source = 'session' AND name !~ '^transaction_')
			|| '{`+strings.Join(unlisted, ",")+`}'::text[]) WITH ORDINALITY s(name, n),
			current_setting(name, true) value WHERE value IS NOT NULL`)
	if err != nil {
		return "", err
	}
	return asLogin + rows[0][0], nil
}
