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
	"github.com/effectonce/effectonce/scenarios/internal/output/secrets"
)

// A MySQL session reaches every database that its user has rights on. So on an existing server the schema, the handler and the kit's
// own writes run as a user whose rights end at the test's database.

// login is the way into one test's database.
type login struct {
	*mysql.Config
	account string // the user that the kit created, quoted; empty if this is the user of the DSN
	retire  func() // nil unless this is the administrator of a private server; keeps that server from later tests
}

// newLogin falls back to the user of the DSN if the server refuses a new one.
func (d *databases) newLogin(ctx context.Context, name string) (login, error) {
	lent := login{Config: d.config.Clone()}
	lent.DBName = name
	var host string
	if err := d.admin.QueryRowContext(ctx, "SELECT substring_index(user(), '@', -1)").Scan(&host); err != nil {
		return lent, err
	}
	own := login{Config: lent.Clone()}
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
			return lent, err
		}
	}
	if isDenied(err) {
		return lent, nil
	}
	return lent, err
}

func (d *databases) grant(ctx context.Context, l login) error {
	exactly := quote(strings.ReplaceAll(l.DBName, "_", `\_`)) // in a grant, _ is a wildcard
	if _, err := d.admin.ExecContext(ctx, "GRANT ALL ON "+exactly+".* TO "+l.account); err != nil {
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

// refuseForeignNames stands in for the boundary if the kit has no user of its own. databases are those of the server.
func refuseForeignNames(statements []sqlscript.Statement, databases []string) error {
	dynamic := slices.ContainsFunc(statements, func(s sqlscript.Statement) bool { return s.Has("EXECUTE") })
	for _, s := range statements {
		if namesDatabase(s, databases, dynamic) {
			return s.Failed(0, errForeignName)
		}
	}
	return nil
}

// namesDatabase also reads strings as SQL if the script has dynamic statements.
func namesDatabase(s sqlscript.Statement, databases []string, dynamic bool) bool {
	if s.Has("CREATE|REPLACE|ALTER|DROP DATABASE|SCHEMA") {
		return true
	}
	for i, t := range s.Tokens {
		isNamed := func(name string) bool { return name != "information_schema" && strings.EqualFold(name, t.Name()) }
		if t.Is("USE") && !s.At(i+1).Is("INDEX|KEY") || s.At(i+1).Is(".") && slices.ContainsFunc(databases, isNamed) {
			return true
		}
		if quote := t.Text[:1]; dynamic && (quote == "'" || quote == `"`) {
			text := strings.NewReplacer("'", " ", `"`, " ", `\n`, " ", `\`, " ").Replace(t.Text)
			inner, _ := sqlscript.Split(sqlscript.MySQL, []sqlscript.File{{Text: text}}) // most strings are no SQL
			if refuseForeignNames(inner, databases) != nil {
				return true
			}
		}
	}
	return false
}
