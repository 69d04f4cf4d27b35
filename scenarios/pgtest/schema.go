package pgtest

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
)

// schema creates a team's tables in the guard's database.
type schema func(context.Context, *guard) error

// schemaOf runs each file in a transaction, as migration tools do, unless the file says otherwise.
func schemaOf(files ...sqlscript.File) schema {
	return func(ctx context.Context, g *guard) error {
		conn, err := pgconn.ConnectConfig(ctx, &g.config.Config)
		if err != nil {
			return err
		}
		m := &session{guard: g, conn: conn, database: g.config.Database}
		defer m.close(ctx)
		for _, f := range files {
			if err := m.applyFile(ctx, f); err != nil {
				return err
			}
		}
		return nil
	}
}

// forTools is the way out if the kit does not do what a migration tool does.
const forTools = "pgtest.Migrated"

func (s *session) applyFile(ctx context.Context, f sqlscript.File) error {
	statements, err := sqlscript.Split(sqlscript.Postgres, []sqlscript.File{f})
	if err != nil {
		return err
	}
	s.rollsBack = slices.ContainsFunc(statements, isRollback)
	commitsEach, inOwnTransaction := f.HasNoTransaction(), false
	for i, st := range statements {
		inOwnTransaction = st.Begins("BEGIN|START") || inOwnTransaction && (!st.Begins("COMMIT|END|ROLLBACK|ABORT") || st.Has("TO"))
		isLast := i == len(statements)-1
		err := s.apply(ctx, st)
		if err == nil && (isLast || commitsEach && !inOwnTransaction) {
			err = s.commit(ctx)
		}
		if err == nil && isLast {
			err = s.exec(ctx, "RESET SESSION AUTHORIZATION; RESET ROLE; RESET ALL") // a dump empties search_path
		}
		if err != nil {
			return fmt.Errorf("%w\nIf your migration tool accepts this file, call the tool in %s", st.Failed(lineOf(err, st.Text), err), forTools)
		}
	}
	return nil
}

// lineOf returns the line of the statement, from 0, at which the server found the error.
func lineOf(err error, statement string) int {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return 0
	}
	text := []rune(statement)
	return strings.Count(string(text[:min(int(e.Position), len(text))]), "\n")
}

// apply runs one statement of a file.
func (s *session) apply(ctx context.Context, st sqlscript.Statement) (err error) {
	if st.Text, err = confine(st, s.config.Database); st.Text == "" {
		return err
	}
	send := func(text string) error {
		if st.Begins("COPY") && st.Has("FROM STDIN") {
			_, err := s.conn.CopyFrom(ctx, strings.NewReader(st.Rows), text)
			return err
		}
		return s.exec(ctx, text)
	}
	switch {
	case st.Begins("BEGIN|START"):
		if err = s.commit(ctx); err == nil {
			err = s.run(ctx, st, send)
		}
		s.tx.implicit = true // CONCURRENTLY works in here, too
	case st.Begins("ALTER TYPE") && st.Has("ADD VALUE"):
		if err = s.run(ctx, st, send); err == nil {
			err = s.commitAndGoOn(ctx) // the value cannot be used before
		}
	case st.Begins("DROP ROLE|USER|GROUP") && !st.At(2).Is("MAPPING"): // a dump drops roles that others may need
		if s.retire != nil {
			if err = s.run(ctx, st, send); sqlState(err) != "" {
				err = s.exec(ctx, undo)
			}
		}
	case st.Begins("GRANT|REVOKE") || st.Has("ROLE|USER|GROUP|OWNER|AUTHORIZATION|POLICY|PRIVILEGES"):
		err = s.runWithRoles(ctx, st, send)
	default:
		err = s.run(ctx, st, send)
	}
	return err
}

// commitAndGoOn keeps the effect of SET LOCAL for the rest of the file.
func (s *session) commitAndGoOn(ctx context.Context) error {
	restore, err := s.saveSettings(ctx)
	if err == nil {
		err = s.commit(ctx)
	}
	if err != nil {
		return err
	}
	s.tx.implicit = true
	return s.exec(ctx, begin+";"+restore)
}

// confine returns the statement with the test's database in place of the team's. It is empty if there is nothing to run.
func confine(s sqlscript.Statement, database string) (string, error) {
	altersRole := s.Begins("ALTER ROLE|USER|GROUP") && !s.At(2).Is("MAPPING")
	name := s.After("ALTER|ON|IN DATABASE")
	switch {
	case s.Begins(`\restrict|\unrestrict|\connect|\c|\echo|\encoding|\set`, "CREATE|DROP DATABASE"),
		s.Begins("SET transaction_timeout"): // each dump of Postgres 17 has it, and older servers refuse it
		return "", nil
	case strings.HasPrefix(s.Text, `\`):
		return "", errors.New("only psql knows this command; write it as SQL, or pass the files that it includes to pgtest.FromFiles")
	case name > 0 && (altersRole || s.Begins("ALTER DATABASE", "COMMENT ON DATABASE", "GRANT|REVOKE")) && !s.At(name).Is("TO|FROM|,|."):
		last := name
		for s.At(last + 1).Is(",") {
			last += 2
		}
		return s.Replace(name, last, database), nil
	case altersRole && s.At(3).Is("SET|RESET"):
		return s.Replace(2, 2, s.At(2).Text+" IN DATABASE "+database), nil
	}
	return s.Text, nil
}

func createsRole(s sqlscript.Statement) bool {
	return s.Begins("CREATE ROLE|USER|GROUP") && !s.At(2).Is("MAPPING")
}

// runWithRoles accepts that a role exists already, and creates one that is missing: a dump names roles, but does not create them.
func (s *session) runWithRoles(ctx context.Context, st sqlscript.Statement, send sender) error {
	for {
		err := s.run(ctx, st, send)
		if sqlState(err) == duplicateObject && createsRole(st) {
			return s.exec(ctx, undo)
		}
		if sqlState(err) != undefinedObject {
			return err
		}
		missing := regexp.MustCompile(`role "(.+)" does not exist`).FindStringSubmatch(err.Error())
		if missing == nil {
			return err
		}
		create, creating := sqlscript.SplitQuery(sqlscript.Postgres, "CREATE ROLE "+pgx.Identifier{missing[1]}.Sanitize(), false)
		if creating == nil {
			creating = s.exec(ctx, undo)
		}
		if creating == nil {
			creating = s.apply(ctx, create[0])
		}
		if creating != nil {
			return fmt.Errorf("%w; create it, or dump with --no-owner --no-privileges (%w)", err, creating)
		}
	}
}
