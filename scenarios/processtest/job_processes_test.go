package processtest_test

import (
	"context"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/pgtest"
	"github.com/effectonce/effectonce/scenarios/processtest"
)

const jobsSchema = `CREATE TABLE inbox (id text); CREATE TABLE jobs (id text);
	CREATE TABLE accounts (n serial, name text UNIQUE); CREATE TABLE orders (event_id text, account int)`

// bookJobs keeps the id of its account, which a restore removes.
func bookJobs(ctx context.Context, db *pgxpool.Pool) {
	const (
		take = `DELETE FROM jobs WHERE ctid = (SELECT ctid FROM jobs LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id`
		open = `INSERT INTO accounts (name) VALUES ('sales') ON CONFLICT (name) DO UPDATE SET name = 'sales' RETURNING n`
	)
	for account := 0; ; time.Sleep(15 * time.Millisecond) {
		_ = pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error { // the next poll tries again
			var id string
			err := tx.QueryRow(ctx, take).Scan(&id)
			if err == nil && account == 0 {
				err = db.QueryRow(ctx, open).Scan(&account)
			}
			if err == nil {
				_, err = tx.Exec(ctx, `INSERT INTO orders VALUES ($1, $2)`, id, account)
			}
			return err
		})
	}
}

// serveBehindProxy has no port. Two requests can both see a new message, and each store a job.
func serveBehindProxy(ctx context.Context, db *pgxpool.Pool) {
	socket := scenarios.Must(net.Listen("unix", os.Getenv("SOCKET")))
	go bookJobs(ctx, db)
	log.Fatal(http.Serve(socket, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		seen, err := db.Exec(ctx, `SELECT FROM inbox WHERE id = $1`, r.FormValue("id"))
		if err == nil && seen.RowsAffected() == 0 {
			_, err = db.Exec(ctx, `WITH mark AS (INSERT INTO inbox VALUES ($1)) INSERT INTO jobs VALUES ($1)`, r.FormValue("id"))
		}
		if err != nil {
			w.WriteHeader(http.StatusInternalServerError)
		}
	})))
}

// serveProxy opens its port once the service behind it listens.
func serveProxy() {
	dial := func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", os.Getenv("SOCKET")) }
	for _, err := os.Stat(os.Getenv("SOCKET")); err != nil; _, err = os.Stat(os.Getenv("SOCKET")) {
		time.Sleep(time.Millisecond)
	}
	log.Fatal(http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), &httputil.ReverseProxy{
		Rewrite:   func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", "service" },
		Transport: &http.Transport{DialContext: dial},
	}))
}

func behindProxy(t *testing.T) scenarios.Harness {
	sockets := scenarios.Must(os.MkdirTemp("", "sockets")) // the path of t.TempDir may be too long for one
	t.Cleanup(func() { os.RemoveAll(sockets) })
	var workers atomic.Int32
	db := pgtest.Database[string](t, jobsSchema).
		Watch("orders", `SELECT name FROM orders LEFT JOIN accounts ON n = account WHERE event_id = $1`)
	return db.Service(func(alive context.Context, dsn string) scenarios.Handler {
		socket := "SOCKET=" + filepath.Join(sockets, strconv.Itoa(int(workers.Add(1))))
		processtest.Start(alive, self("behind a proxy", "DATABASE_URL="+dsn, socket))
		return scenarios.Webhook(processtest.Serve(alive, func(port string) processtest.Command { return self("proxy", "PORT="+port, socket) }), paid)
	})
}

func TestProxyAndCachedIDMisleadNoVerdict(t *testing.T) {
	testlevel.Long(t, "it starts and kills real processes many times")
	t.Parallel()
	for scene, want := range map[string]string{
		"came twice, one after":                    "pass",
		"two workers received the message at once": "DOUBLED: When two workers received the message at once",
	} {
		r, err := testharness.Run(t, behindProxy(t), scenarios.DeferredWork(3*time.Second), testharness.OnlyScenes(scene))
		testharness.WantOutcome(t, want, r, err)
	}
}
