package proxy_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"database/sql"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/chaos/proxy"
)

// openMariaDB returns a client with one connection at most. change may change its configuration.
func openMariaDB(t testing.TB, s *backend.Server, addr string, change func(*mysql.Config)) *sql.DB {
	t.Helper()
	cfg, err := mysql.ParseDSN(s.DSN())
	if err != nil {
		t.Fatal("the DSN of the running server cannot be parsed") // the DSN is not shown, because it may hold a password
	}
	cfg.Addr, cfg.Logger = addr, &mysql.NopLogger{} // broken connections are expected
	if change != nil {
		change(cfg)
	}
	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		t.Fatal(err)
	}
	db := sql.OpenDB(connector)
	db.SetMaxOpenConns(1)
	t.Cleanup(func() { db.Close() })
	return db
}

// dialWith registers a network for one connector.
func dialWith(t testing.TB, c *mysql.Config, dial mysql.DialContextFunc) {
	network := rand.Text()
	mysql.RegisterDialContext(network, dial)
	t.Cleanup(func() { mysql.DeregisterDialContext(network) })
	c.Net = network
}

// compress changes nothing before v1.9 of the driver, which refuses that setting. TestOtherDrivers in ci/outside has such a version.
func compress(c *mysql.Config) {
	asking := c.Clone()
	asking.Params = map[string]string{"compress": "true"}
	if parsed, err := mysql.ParseDSN(asking.FormatDSN()); err == nil {
		parsed.Logger = c.Logger
		*c = *parsed
	}
}

// Every call is one request, whatever the form of its answer.
func TestMariaDBCallsAreCounted(t *testing.T) {
	s := sharedMariaDB.Need(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	p := newProxy(t, s.Addr)
	db := openMariaDB(t, s, p.Addr(), func(c *mysql.Config) { c.MultiStatements, c.Params = true, map[string]string{"time_zone": "'+00:00'"} })
	calls := 0
	call := func(what string, err error, requests int) {
		t.Helper()
		calls += requests
		if err != nil || p.Requests() != calls || p.Unanswered() != 0 {
			t.Errorf("%s: %v, %d requests, want %d; %d unanswered", what, err, p.Requests(), calls, p.Unanswered())
		}
	}
	read := func(query string, args ...any) error {
		rows, err := db.QueryContext(ctx, query, args...)
		if err != nil {
			return err
		}
		for rows.Next() || rows.NextResultSet() {
		}
		return errors.Join(rows.Err(), rows.Close())
	}
	exec := func(query string, args ...any) error { _, err := db.ExecContext(ctx, query, args...); return err }
	call("ping", db.PingContext(ctx), 0)
	prepared, err := db.PrepareContext(ctx, "SELECT ?, ? FROM seq_1_to_1000")
	call("prepare", err, 0)
	for range 2 { // the server omits the columns of the second answer
		rows, err := prepared.QueryContext(ctx, 1, "x")
		if err == nil {
			err = rows.Close()
		}
		call("prepared rows", err, 1)
	}
	call("close", prepared.Close(), 0)
	call("rows", read("SELECT seq, repeat('x', 999) FROM seq_1_to_5000"), 1)
	call("no rows", read("SELECT 1 FROM dual WHERE false"), 1)
	call("several results", read("SELECT 1, 2; DO 1; SELECT 3 FROM seq_1_to_3"), 1)
	call("a large value", read("SELECT repeat('x', 17000000)"), 1)
	call("a large argument", exec("DO ?", strings.Repeat("x", 5<<20)), 1)
	call("a setting", exec("SET lock_wait_timeout = 5"), 0)
	if err := exec("SELECT * FROM missing"); err == nil {
		t.Error("a missing table was read")
	}
	call("an error", nil, 1)
	if got := p.Protocol(); got != "mysql" {
		t.Errorf("protocol %q", got)
	}
}

func TestMariaDBAnswerIsReported(t *testing.T) {
	s := sharedMariaDB.Need(t)
	p := newProxy(t, s.Addr)
	observer := openMariaDB(t, s, s.Addr, nil)
	if _, err := observer.ExecContext(t.Context(), "CREATE TABLE effectonce_answers (id int PRIMARY KEY)"); err != nil {
		t.Fatal(err)
	}
	defer observer.ExecContext(context.WithoutCancel(t.Context()), "DROP TABLE effectonce_answers")
	for _, want := range []string{"ok, rows affected: 1", "error 1062"} {
		db := openMariaDB(t, s, p.Addr(), nil)
		state := lose(t, p, func() error {
			_, err := db.ExecContext(t.Context(), "INSERT INTO effectonce_answers VALUES (1)")
			return err
		})
		if state.Answer != want || state.Protocol != proxy.MySQL {
			t.Errorf("%+v, want the answer %q", state, want)
		}
	}
}

func TestNetworkFaultsOnMariaDB(t *testing.T) {
	s := sharedMariaDB.Need(t)
	p := newProxy(t, s.Addr)
	observer := openMariaDB(t, s, s.Addr, nil)
	const table = "effectonce_chaos_network"
	if _, err := observer.ExecContext(t.Context(), "CREATE TABLE "+table+" (n int)"); err != nil {
		t.Fatal(err)
	}
	defer observer.ExecContext(context.WithoutCancel(t.Context()), "DROP TABLE "+table)
	tryNetworkFaults(t, p, func() func(context.Context) error {
		add, err := openMariaDB(t, s, p.Addr(), nil).PrepareContext(t.Context(), "INSERT INTO "+table+" VALUES (1)")
		if err != nil {
			t.Fatal(err)
		}
		return func(ctx context.Context) error { _, err := add.ExecContext(ctx); return err }
	}, func() (n int) {
		if err := observer.QueryRowContext(t.Context(), "SELECT count(*) FROM "+table).Scan(&n); err != nil {
			t.Fatal(err)
		}
		return n
	})
}

// selfSigned returns a file with a certificate and its key. A server that runs as another user can read it.
func selfSigned(t *testing.T) string {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	noError(t, err)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "test"}, NotAfter: time.Now().Add(time.Hour)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	noError(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	noError(t, err)
	file, err := os.CreateTemp("", "certificate-*.pem")
	noError(t, err)
	defer file.Close()
	t.Cleanup(func() { os.Remove(file.Name()) })
	noError(t, file.Chmod(0o644))
	noError(t, pem.Encode(file, &pem.Block{Type: "PRIVATE KEY", Bytes: private}))
	noError(t, pem.Encode(file, &pem.Block{Type: "CERTIFICATE", Bytes: certificate}))
	return file.Name()
}

func TestMariaDBOffersOnlyWhatProxyReads(t *testing.T) {
	file := selfSigned(t)
	s := privateServer(t, backend.MariaDB, "ssl-cert="+file, "ssl-key="+file)
	insists := func(c *mysql.Config) { c.TLSConfig = "skip-verify" }
	noError(t, openMariaDB(t, s, s.Addr, insists).Ping())

	p := newProxy(t, s.Addr)
	if openMariaDB(t, s, p.Addr(), insists).Ping() == nil {
		t.Error("the driver connected with TLS")
	}
	eventually(t, "the proxy names the setting", func() bool {
		return strings.Contains(fmt.Sprint(p.ConnectError()), "tls=false")
	})
	for name, change := range map[string]func(*mysql.Config){
		"prefers TLS": func(c *mysql.Config) { c.TLSConfig = "preferred" },
		"compresses":  compress,
	} {
		armed := arm(t, p, proxy.ServerError, 1)
		_, err := openMariaDB(t, s, p.Addr(), change).Exec("DO 1")
		armed.Disarm()
		if !strings.Contains(fmt.Sprint(err), "1021") || p.Protocol() != "mysql" || p.ConnectError() != nil {
			t.Errorf("%s: %v; protocol %q; connect error %v", name, err, p.Protocol(), p.ConnectError())
		}
	}
}
