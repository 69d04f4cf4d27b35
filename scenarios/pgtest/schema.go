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

// schema creates a team's tables in the database of the configuration.
type schema func(ctx context.Context, config *pgx.ConnConfig, r *roles) error

const (
	inTransactionBlock = "25001"
	undefinedObject    = "42704"
	duplicateObject    = "42710"
)

var errBeyondDatabase = errors.New("the statement reaches beyond the test's database; leave it out")

func schemaOf(files ...sqlscript.File) schema {
	return func(ctx context.Context, config *pgx.ConnConfig, r *roles) error {
		statements, err := sqlscript.Split(sqlscript.Postgres, files)
		if err != nil {
			return err
		}
		for _, f := range files {
			r.script += f.Text
		}
		conn, err := pgconn.ConnectConfig(ctx, &config.Config)
		if err != nil {
			return err
		}
		defer conn.Close(ctx)
		m := migration{conn: conn, database: config.Database, foreignRoles: r.foreign}
		for i, s := range statements {
			err := m.apply(ctx, s)
			if err == nil && (i+1 == len(statements) || statements[i+1].File != s.File) {
				err = m.exec(ctx, "COMMIT; RESET SESSION AUTHORIZATION; RESET ROLE; RESET ALL") // a dump empties search_path
			}
			if err != nil {
				return fmt.Errorf("%w\nIf your migration tool accepts this file, call the tool in pgtest.Migrated", s.Failed(lineOf(err, s.Text), err))
			}
		}
		return nil
	}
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

// migration runs each file in a transaction, as migration tools do. There the server itself refuses ALTER SYSTEM and its like.
type migration struct {
	conn         *pgconn.PgConn
	database     string
	foreignRoles []string
}

func (m migration) exec(ctx context.Context, text string) error {
	return m.conn.Exec(ctx, text).Close()
}

func (m migration) apply(ctx context.Context, s sqlscript.Statement) error {
	text, err := m.confine(s)
	if text == "" {
		return err
	}
	if s.Has("CONCURRENTLY") || s.Begins("VACUUM|REINDEX|CLUSTER|CALL|BEGIN|START") || s.Begins("ALTER TYPE") && s.Has("ADD VALUE") {
		if err := m.exec(ctx, "COMMIT"); err != nil {
			return err
		}
		return m.exec(ctx, text)
	}
	if m.conn.TxStatus() == 'I' {
		if err := m.exec(ctx, "BEGIN"); err != nil {
			return err
		}
	}
	switch {
	case s.Begins("COPY") && s.Has("FROM STDIN"):
		_, err = m.conn.CopyFrom(ctx, strings.NewReader(s.Rows), text)
	case s.Begins("GRANT|REVOKE") || s.Has("ROLE|USER|GROUP|OWNER|AUTHORIZATION|POLICY|PRIVILEGES"):
		err = m.execWithRoles(ctx, s, text)
	default:
		err = m.exec(ctx, text)
	}
	if sqlState(err) == inTransactionBlock {
		return errBeyondDatabase
	}
	return err
}

// confine returns the statement with the test's database in place of the team's. It is empty if there is nothing to run.
func (m migration) confine(s sqlscript.Statement) (string, error) {
	altersRole := s.Begins("ALTER ROLE|USER|GROUP") && !s.At(2).Is("MAPPING")
	switch {
	case s.Begins(`\restrict|\unrestrict|\connect|\c|\echo|\encoding|\set`, "CREATE|DROP DATABASE"),
		s.Begins("DROP ROLE|USER|GROUP") && !s.At(2).Is("MAPPING"),
		s.Begins("SET transaction_timeout"): // each dump of Postgres 17 has it, and older servers refuse it
		return "", nil
	case strings.HasPrefix(s.Text, `\`):
		return "", errors.New("only psql knows this command; write it as SQL, or pass the files that it includes to pgtest.FromFiles")
	case s.Begins("ALTER DATABASE") && s.Has("RENAME|IS_TEMPLATE"), s.Begins("DROP|REASSIGN OWNED", "ALTER TABLESPACE"):
		return "", errBeyondDatabase
	case s.Begins("ALTER|GRANT|REVOKE|COMMENT") && !s.Begins("ALTER TABLE") && s.Has("ALTER|ON|IN DATABASE"):
		first := s.After("ALTER|ON|IN DATABASE")
		last := first
		for s.At(last + 1).Is(",") {
			last += 2
		}
		return s.Replace(first, last, m.database), nil
	case altersRole && s.At(3).Is("SET|RESET"):
		return s.Replace(2, 2, s.At(2).Text+" IN DATABASE "+m.database), nil
	case altersRole && (slices.Contains(m.foreignRoles, s.At(2).Name()) || s.At(2).Is("CURRENT_USER|CURRENT_ROLE|SESSION_USER")):
		return "", fmt.Errorf("the role %s existed before the test, so %w", s.At(2).Text, errBeyondDatabase)
	}
	return s.Text, nil
}

// execWithRoles accepts that a role exists already, and creates one that is missing: a dump names roles, but does not create them.
func (m migration) execWithRoles(ctx context.Context, s sqlscript.Statement, text string) error {
	for {
		if err := m.exec(ctx, "SAVEPOINT effectonce"); err != nil {
			return err
		}
		err := m.exec(ctx, text+"; RELEASE effectonce")
		if sqlState(err) == duplicateObject && s.Begins("CREATE ROLE|USER|GROUP") {
			return m.exec(ctx, "ROLLBACK TO effectonce")
		}
		if sqlState(err) != undefinedObject {
			return err
		}
		missing := regexp.MustCompile(`role "(.+)" does not exist`).FindStringSubmatch(err.Error())
		if missing == nil {
			return err
		}
		if creating := m.exec(ctx, "ROLLBACK TO effectonce; CREATE ROLE "+pgx.Identifier{missing[1]}.Sanitize()); creating != nil {
			return fmt.Errorf("%w; create it, or dump with --no-owner --no-privileges (%w)", err, creating)
		}
	}
}
