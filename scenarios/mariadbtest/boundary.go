package mariadbtest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"

	"github.com/effectonce/effectonce/adapters/namespaces"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
)

// A MySQL session reaches every database that its user has rights on. So on an existing server the schema, the handler and the kit's
// own writes run as a user whose rights end at the test's database.

type login struct {
	*mysql.Config
	account string // the user that the kit created, quoted; empty if this is the user of the DSN
	retire  func() // nil unless this is the administrator of a private server; keeps that server from later tests
}

func (d *databases) newLogin(ctx context.Context, name string) (login, error) {
	ofDSN := login{Config: d.config.Clone()}
	ofDSN.DBName = name
	var host string
	if err := d.admin.QueryRowContext(ctx, "SELECT substring_index(user(), '@', -1)").Scan(&host); err != nil {
		return ofDSN, err
	}
	own := login{Config: ofDSN.Clone()}
	own.User = namespaces.OfThisProcess() + rand.Text()[:8] // MySQL allows 32 characters
	own.Passwd = rand.Text() + "-a1"                        // satisfies the usual password rules
	secrets.KnowForNow(own.Passwd)
	own.account = quote(own.User) + "@" + quote(host)
	_, err := d.admin.ExecContext(ctx, fmt.Sprintf("CREATE USER %s IDENTIFIED BY '%s'", own.account, own.Passwd))
	if err == nil {
		if err = d.grant(ctx, own); err == nil {
			return own, nil
		}
		if err := d.dropUser(ctx, own); err != nil {
			return ofDSN, err
		}
	}
	if isDenied(err) {
		return ofDSN, nil
	}
	return ofDSN, err
}

func (d *databases) grant(ctx context.Context, l login) error {
	pattern := quote(strings.ReplaceAll(l.DBName, "_", `\_`)) // in a grant, _ is a wildcard
	if _, err := d.admin.ExecContext(ctx, "GRANT ALL ON "+pattern+".* TO "+l.account); err != nil {
		return err
	}
	db, err := openDB(l.Config)
	if err != nil {
		return err
	}
	defer db.Close()
	return db.PingContext(ctx)
}

func (d *databases) dropUser(ctx context.Context, l login) error {
	if l.account == "" {
		return nil
	}
	_, err := d.admin.ExecContext(ctx, "DROP USER IF EXISTS "+l.account)
	return err
}

var errForeignName = errors.New("the statement names another database, which the server would let it change. Nothing was run. " +
	"Remove the name (dump without --databases), or give the DSN's user the rights CREATE USER and GRANT OPTION")

// refuseForeignNames returns an error if a statement names one of the server's databases. It protects them if the kit could not
// create a user with limited rights.
func refuseForeignNames(statements []sqlscript.Statement, databases []string) error {
	dynamic := slices.ContainsFunc(statements, func(s sqlscript.Statement) bool { return s.Has("EXECUTE") })
	for _, s := range statements {
		if namesDatabase(s, databases, dynamic) {
			return s.Failed(0, errForeignName)
		}
	}
	return nil
}

func namesDatabase(s sqlscript.Statement, databases []string, dynamic bool) bool {
	if s.Has("CREATE|REPLACE|ALTER|DROP DATABASE|SCHEMA") {
		return true
	}
	for i, t := range s.Tokens {
		next := s.At(i + 1)
		if t.Is("USE") && !next.Is("INDEX|KEY") { // USE INDEX is a hint in a query
			return true
		}
		if next.Is(".") && isOneOf(t, databases) {
			return true
		}
		if dynamic && isStringThatNamesDatabase(t, databases) {
			return true
		}
	}
	return false
}

func isOneOf(t sqlscript.Token, databases []string) bool {
	return slices.ContainsFunc(databases, func(name string) bool {
		return name != "information_schema" && strings.EqualFold(name, t.Name())
	})
}

func isStringThatNamesDatabase(t sqlscript.Token, databases []string) bool {
	if t.Text[0] != '\'' && t.Text[0] != '"' {
		return false
	}
	text := strings.NewReplacer("'", " ", `"`, " ", `\n`, " ", `\`, " ").Replace(t.Text)
	statements, _ := sqlscript.Split(sqlscript.MySQL, []sqlscript.File{{Text: text}}) // most strings are not SQL
	return refuseForeignNames(statements, databases) != nil
}
