package mariadbtest

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/adapters/namespaces"
	"github.com/effectonce/effectonce/chaos/shortage"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
)

// With a binary log, only a user with SUPER may create or drop a trigger or a function. SUPER would also allow SET GLOBAL and any
// DEFINER. So a proxy lends it to the test's user for the one statement that the server has refused. The rights on databases stay
// as they are, and the body later runs without SUPER.

func (d *databases) allowTriggers(ctx context.Context, db *database) (login, error) {
	l := db.login
	if l.account == "" {
		return l, nil
	}
	var isNeeded bool
	err := d.admin.QueryRowContext(ctx, "SELECT @@log_bin AND NOT @@log_bin_trust_function_creators").Scan(&isNeeded)
	if err != nil || !isNeeded {
		return l, err
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return l, err
	}
	alive, cancel := context.WithCancel(context.WithoutCancel(ctx))
	db.closeProxy = func() {
		cancel()
		_ = listener.Close()
	}
	onQuery := func(c *connection, query string) error { return d.runScript(alive, c, db.login.account, query) }
	go func() {
		for client := range shortage.Clients(listener) {
			go relay(alive, client, d.addr, onQuery)
		}
	}()
	l.Config = l.Clone()
	l.Addr = listener.Addr().String()
	l.TLSConfig, l.TLS = "", nil
	return l, nil
}

func isAboutTriggerOrFunction(s sqlscript.Statement) bool {
	return s.Begins("CREATE|ALTER|DROP") && s.Has("TRIGGER|FUNCTION")
}

func (d *databases) runScript(ctx context.Context, c *connection, account, query string) error {
	statements, _ := sqlscript.SplitQuery(sqlscript.MySQL, query, true) // the server names what is wrong
	if !slices.ContainsFunc(statements, isAboutTriggerOrFunction) {
		return c.forward(query)
	}
	for len(statements) > 0 {
		s := statements[0]
		statements = statements[1:]
		r, err := c.ask(s.Text)
		for err == nil && endsTooEarly(r.err) && len(statements) > 0 {
			next := statements[0]
			statements = statements[1:]
			s.Text = query[s.Offset : next.Offset+len(next.Text)]
			r, err = c.ask(s.Text)
		}
		if err != nil {
			return err
		}
		if errorNumber(r.err) == needsSuper && isAboutTriggerOrFunction(s) {
			r, err = d.askWithSuper(ctx, c, account, withOwnDefiner(s), r)
			if err != nil {
				return err
			}
		}
		if err := c.answer(r, len(statements) > 0); err != nil {
			return err
		}
		if r.err != nil {
			return nil // the server, too, skips the rest of a query after an error
		}
	}
	return nil
}

func (d *databases) askWithSuper(ctx context.Context, c *connection, account, statement string, refusal reply) (r reply, err error) {
	role := quote(namespaces.OfThisProcess() + strings.ToLower(rand.Text()[:8]))
	if _, err := d.admin.ExecContext(ctx, "CREATE ROLE "+role); err != nil {
		return refusal, nil
	}
	defer func() {
		_, dropErr := d.admin.ExecContext(context.WithoutCancel(ctx), "DROP ROLE "+role)
		err = errors.Join(err, dropErr)
	}()
	if _, err := d.admin.ExecContext(ctx, "GRANT SUPER ON *.* TO "+role+"; GRANT "+role+" TO "+account); err != nil {
		return refusal, nil
	}
	r, err = c.ask("SET ROLE " + role)
	if err != nil || r.err != nil {
		return r, err
	}
	if r, err = c.ask(statement); err != nil {
		return r, err
	}
	reset, err := c.ask("SET ROLE NONE")
	return r, errors.Join(err, reset.err) // an error ends the connection
}
