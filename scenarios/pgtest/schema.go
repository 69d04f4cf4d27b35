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

type schema func(context.Context, *guard) error

// schemaOf runs each file in a transaction, as migration tools do, unless the file says otherwise.
func schemaOf(files ...sqlscript.File) schema {
	return func(ctx context.Context, g *guard) error {
		conn, err := pgconn.ConnectConfig(ctx, &g.config.Config)
		if err != nil {
			return err
		}
		s := &session{guard: g, conn: conn, database: g.config.Database}
		defer s.close(ctx)
		for _, f := range files {
			if err := s.applyFile(ctx, f); err != nil {
				return err
			}
		}
		return nil
	}
}

const forTools = "pgtest.Migrated"

func (s *session) applyFile(ctx context.Context, f sqlscript.File) error {
	statements, err := sqlscript.Split(sqlscript.Postgres, []sqlscript.File{f})
	if err != nil {
		return err
	}
	s.rollsBack = slices.ContainsFunc(statements, isRollback)
	commitsEach := f.HasNoTransaction()
	inOwnTransaction := false // between a BEGIN of the file and its end
	for i, st := range statements {
		switch {
		case st.Begins("BEGIN|START"):
			inOwnTransaction = true
		case inOwnTransaction && st.Begins("COMMIT|END|ROLLBACK|ABORT") && !st.Has("TO"):
			inOwnTransaction = false
		}
		isLast := i == len(statements)-1
		commits := isLast || (commitsEach && !inOwnTransaction)
		err := s.apply(ctx, st)
		if err == nil && commits {
			err = s.commit(ctx)
		}
		if err == nil && isLast {
			err = s.exec(ctx, "RESET SESSION AUTHORIZATION; RESET ROLE; RESET ALL") // a dump empties search_path
		}
		if err != nil {
			err = st.Failed(lineOf(err, st.Text), err)
			return fmt.Errorf("%w\nIf your migration tool accepts this file, call the tool in %s", err, forTools)
		}
	}
	return nil
}

func lineOf(err error, statement string) int {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return 0
	}
	text := []rune(statement)
	return strings.Count(string(text[:min(int(e.Position), len(text))]), "\n")
}

func (s *session) apply(ctx context.Context, st sqlscript.Statement) (err error) {
	st.Text, err = confine(st, s.config.Database)
	if st.Text == "" {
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
		s.tx.implicit = true // lets runOutside commit it, so that CONCURRENTLY works in the file's own transaction, too
		return err
	case st.Begins("ALTER TYPE") && st.Has("ADD VALUE"):
		if err := s.run(ctx, st, send); err != nil {
			return err
		}
		return s.commitAndGoOn(ctx) // a new value of an enum cannot be used before its commit
	case st.Begins("DROP ROLE|USER|GROUP") && !st.At(2).Is("MAPPING"):
		return s.dropRole(ctx, st, send)
	case st.Begins("GRANT|REVOKE") || st.Has("ROLE|USER|GROUP|OWNER|AUTHORIZATION|POLICY|PRIVILEGES"):
		return s.runWithRoles(ctx, st, send)
	}
	return s.run(ctx, st, send)
}

// dropRole skips the statement on an existing server, because a dump drops roles that others may need. On a private server it
// ignores an error of the server.
func (s *session) dropRole(ctx context.Context, st sqlscript.Statement, send sender) error {
	if s.retire == nil {
		return nil
	}
	err := s.run(ctx, st, send)
	if sqlState(err) != "" {
		return s.exec(ctx, undoStatement)
	}
	return err
}

func (s *session) commitAndGoOn(ctx context.Context) error {
	restore, err := s.saveSettings(ctx)
	if err != nil {
		return err
	}
	if err := s.commit(ctx); err != nil {
		return err
	}
	s.tx.implicit = true
	return s.exec(ctx, begin+";"+restore)
}

func confine(s sqlscript.Statement, database string) (string, error) {
	altersRole := s.Begins("ALTER ROLE|USER|GROUP") && !s.At(2).Is("MAPPING")
	nameAt := s.After("ALTER|ON|IN DATABASE")
	switch {
	case s.Begins(`\restrict|\unrestrict|\connect|\c|\echo|\encoding|\set`, "CREATE|DROP DATABASE"),
		s.Begins("SET transaction_timeout"): // each dump of Postgres 17 has it, and older servers refuse it
		return "", nil
	case strings.HasPrefix(s.Text, `\`):
		return "", errors.New("only psql knows this command; write it as SQL, or pass the files that it includes to pgtest.FromFiles")
	case nameAt > 0 && namesDatabaseAt(s, nameAt, altersRole):
		last := nameAt
		for s.At(last + 1).Is(",") { // a list of databases
			last += 2
		}
		return s.Replace(nameAt, last, database), nil
	case altersRole && s.At(3).Is("SET|RESET"):
		return s.Replace(2, 2, s.At(2).Text+" IN DATABASE "+database), nil
	}
	return s.Text, nil
}

func namesDatabaseAt(s sqlscript.Statement, i int, altersRole bool) bool {
	takesDatabase := altersRole || s.Begins("ALTER DATABASE", "COMMENT ON DATABASE", "GRANT|REVOKE")
	return takesDatabase && !s.At(i).Is("TO|FROM|,|.") // these follow a table or a schema that is called "database"
}

func createsRole(s sqlscript.Statement) bool {
	return s.Begins("CREATE ROLE|USER|GROUP") && !s.At(2).Is("MAPPING")
}

// runWithRoles accepts that a role exists already, and creates one that is missing: a dump names roles, but does not create them.
func (s *session) runWithRoles(ctx context.Context, st sqlscript.Statement, send sender) error {
	for {
		err := s.run(ctx, st, send)
		if sqlState(err) == duplicateObject && createsRole(st) {
			return s.exec(ctx, undoStatement)
		}
		if sqlState(err) != undefinedObject {
			return err
		}
		missing := regexp.MustCompile(`role "(.+)" does not exist`).FindStringSubmatch(err.Error())
		if missing == nil {
			return err
		}
		if createErr := s.createMissingRole(ctx, missing[1]); createErr != nil {
			return fmt.Errorf("%w; create it, or dump with --no-owner --no-privileges (%w)", err, createErr)
		}
	}
}

func (s *session) createMissingRole(ctx context.Context, role string) error {
	create, err := sqlscript.SplitQuery(sqlscript.Postgres, "CREATE ROLE "+pgx.Identifier{role}.Sanitize(), false)
	if err != nil {
		return err
	}
	if err := s.exec(ctx, undoStatement); err != nil {
		return err
	}
	return s.apply(ctx, create[0])
}
