package mariadbtest

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/go-sql-driver/mysql"

	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
)

// schema creates a team's tables in the database of the login.
type schema func(context.Context, login) error

func schemaOf(files ...sqlscript.File) schema {
	return func(ctx context.Context, l login) error {
		statements, err := sqlscript.Split(sqlscript.MySQL, files)
		if err != nil {
			return err
		}
		db, err := openForScripts(l.Config)
		if err != nil {
			return err
		}
		defer db.Close()
		if l.account == "" {
			databases, err := queryText(ctx, db, "SHOW DATABASES")
			if err := errors.Join(err, refuseForeignNames(statements, slices.Concat(databases...))); err != nil {
				return err
			}
		}
		conn, err := db.Conn(ctx)
		if err != nil {
			return err
		}
		defer conn.Close()
		return apply(ctx, conn, l.DBName, statements)
	}
}

func apply(ctx context.Context, conn *sql.Conn, database string, statements []sqlscript.Statement) error {
	used := ""
	for i := 0; i < len(statements); i++ {
		s := statements[i]
		if s.Begins("USE") {
			if used != "" && used != s.At(1).Name() {
				return s.Failed(0, errors.New("a test has one database, and this is a second one; keep only the handler's"))
			}
			used = s.At(1).Name()
		}
		if s.Text = confine(s, database); s.Text == "" {
			continue
		}
		_, err := conn.ExecContext(ctx, s.Text)
		// Only the server knows where the body of a routine ends.
		for strings.Contains(syntaxError(err), " near '' at line ") && i+1 < len(statements) && statements[i+1].File == s.File {
			i++
			gap := statements[i].Line - s.Line - strings.Count(s.Text, "\n")
			s.Text += "; " + strings.Repeat("\n", max(gap, 0)) + statements[i].Text
			_, err = conn.ExecContext(ctx, s.Text)
		}
		if err != nil {
			return explain(s, err)
		}
	}
	_, err := conn.ExecContext(ctx, "COMMIT") // a dump may switch autocommit off
	return err
}

// confine returns the statement with the test's database and user in place of the team's. It is empty if there is nothing to run.
func confine(s sqlscript.Statement, database string) string {
	switch {
	case s.Begins("CREATE|ALTER DATABASE|SCHEMA", "CREATE OR REPLACE DATABASE|SCHEMA"):
		options := "" // the collation decides which message ids are equal
		for _, option := range []string{"CHARACTER SET", "CHARSET", "COLLATE"} {
			if at := max(s.After(option), s.After(option+" =")); at > 0 {
				options += " " + option + " " + s.At(at).Text
			}
		}
		if options == "" {
			return ""
		}
		return "ALTER DATABASE " + quote(database) + options
	case s.Begins("USE|GRANT|REVOKE|FLUSH", "DROP DATABASE|SCHEMA", "CREATE|ALTER|DROP|RENAME USER|ROLE", "CREATE OR REPLACE USER|ROLE"),
		s.Begins("SET PASSWORD|ROLE|DEFAULT"), s.Begins("SET") && s.Has("GTID_PURGED|GTID_SLAVE_POS|SQL_LOG_BIN"):
		return ""
	case s.Begins("CREATE|ALTER") && s.Has("DEFINER ="):
		if user := s.After("DEFINER ="); s.At(user + 1).Is("@") {
			return s.Replace(user, user+2, " CURRENT_USER ")
		}
	}
	return s.Text
}

// syntaxError returns the server's message, which ends with a line number. It is empty for other errors.
func syntaxError(err error) string {
	if e, ok := errors.AsType[*mysql.MySQLError](err); ok && e.Number == 1064 {
		return e.Message
	}
	return ""
}

func explain(s sqlscript.Statement, err error) error {
	wayOut := "If your migration tool accepts this file, call the tool in mariadbtest.Migrated"
	if isDenied(err) {
		wayOut = "The schema's rights end at the test's database: write names without a database, and leave out what changes the server"
	}
	message := syntaxError(err)
	line, _ := strconv.Atoi(message[strings.LastIndexByte(message, ' ')+1:]) // 0 if there is none
	return fmt.Errorf("%w\n%s", s.Failed(line-1, err), wayOut)
}
