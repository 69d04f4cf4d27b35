package mariadbtest

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlstore"
)

type schema struct {
	apply      func(context.Context, login) error
	statements []sqlscript.Statement
	folder     *sqlscript.Folder // nil: the schema has no files
	isTool     bool              // the statements are unknown
}

const forTools = "mariadbtest.Migrated"

func schemaOf(files ...sqlscript.File) schema {
	statements, splitErr := sqlscript.Split(sqlscript.MySQL, files)
	return schema{statements: statements, apply: func(ctx context.Context, l login) error {
		if splitErr != nil {
			return splitErr
		}
		return connectAndApply(ctx, l, statements)
	}}
}

func connectAndApply(ctx context.Context, l login, statements []sqlscript.Statement) error {
	db, err := openForScripts(l.Config)
	if err != nil {
		return err
	}
	defer db.Close()
	if l.account == "" && l.retire == nil { // the DSN's user on an existing server, whose rights may reach other databases
		databases, listErr := sqlstore.QueryText(ctx, db, "SHOW DATABASES")
		refusal := refuseForeignNames(statements, slices.Concat(databases...))
		if err := errors.Join(listErr, refusal); err != nil {
			return err
		}
	}
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return apply(ctx, conn, l, statements)
}

func apply(ctx context.Context, conn *sql.Conn, l login, statements []sqlscript.Statement) error {
	used := usedDatabases(statements)
	for i := 0; i < len(statements); i++ {
		s := statements[i]
		if l.retire != nil {
			if err := l.runOnPrivateServer(ctx, conn, s, used); err != nil {
				return explain(s, err)
			}
			if used != nil && l.isAboutOtherDatabase(s) {
				continue // confine would apply its options to the login's database
			}
		} else if s.Begins("USE") && !strings.EqualFold(databaseOf(s), used[0]) {
			return s.Failed(0, errors.New("a test has one database, and this is a second one; keep only the handler's"))
		}
		s.Text = confine(s, l.DBName)
		if s.Text == "" {
			continue
		}
		_, err := conn.ExecContext(ctx, s.Text)
		// Only the server knows where the body of a routine ends. While it misses the end, the next piece is added. The line
		// breaks between the pieces are kept, so that an error names the right line.
		for endsTooEarly(err) && i+1 < len(statements) && statements[i+1].File == s.File {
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
	case s.Begins("USE|FLUSH", "DROP DATABASE|SCHEMA"), isAboutAccounts(s):
		return ""
	case s.Begins("SET") && s.Has("GTID_PURGED|GTID_SLAVE_POS|SQL_LOG_BIN"):
		return ""
	}
	return withOwnDefiner(s)
}

func isAboutAccounts(s sqlscript.Statement) bool {
	return s.Begins("GRANT|REVOKE", "CREATE|ALTER|DROP|RENAME USER|ROLE", "CREATE OR REPLACE USER|ROLE", "SET PASSWORD|ROLE|DEFAULT")
}

func withOwnDefiner(s sqlscript.Statement) string {
	user := s.After("DEFINER =")
	if user == 0 || !s.Begins("CREATE|ALTER DEFINER|ALGORITHM", "CREATE OR REPLACE DEFINER|ALGORITHM") {
		return s.Text
	}
	for next := user + 1; next < len(s.Tokens); next++ {
		if s.At(next).Is("SQL|VIEW|TRIGGER|AGGREGATE|FUNCTION|PROCEDURE|EVENT|PACKAGE") && !s.At(next-1).Is("@|.|-") {
			return s.Replace(user, next-1, " CURRENT_USER ")
		}
	}
	return s.Text
}

func databaseOf(s sqlscript.Statement) string {
	at := 1
	if s.Begins("CREATE|ALTER|DROP DATABASE|SCHEMA", "CREATE OR REPLACE DATABASE|SCHEMA") {
		at = max(s.After("DATABASE|SCHEMA"), s.After("EXISTS"))
	} else if !s.Begins("USE") {
		return ""
	}
	if name := s.At(at); strings.HasPrefix(name.Text, "`") {
		return name.Name()
	}
	return strings.Trim(s.At(at).Text, `"'`) // the case counts
}

func usedDatabases(statements []sqlscript.Statement) (names []string) {
	for _, s := range statements {
		if s.Begins("USE") && !slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, databaseOf(s)) }) {
			names = append(names, databaseOf(s))
		}
	}
	return names
}

func explain(s sqlscript.Statement, err error) error {
	remedy := "If your migration tool accepts this file, call the tool in " + forTools +
		". If it is written for MySQL, MariaDB may lack its syntax, function or collation"
	if isDenied(err) {
		remedy = "The schema's rights end at the test's database: write names without a database, and leave out what changes the server"
	}
	if errorNumber(err) == needsSuper {
		remedy = "Write it as a plain statement, and give the DSN's user SUPER with GRANT OPTION; " +
			"or unset EFFECTONCE_MARIADB_DSN to run on a private server"
	}
	message := syntaxError(err)
	line, _ := strconv.Atoi(message[strings.LastIndexByte(message, ' ')+1:]) // 0 if there is none
	return fmt.Errorf("%w\n%s", s.Failed(line-1, err), remedy)
}
