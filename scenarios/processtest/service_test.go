package processtest_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/processtest"
)

// The test binary is also the service, with the role that the variable ROLE names.
func TestMain(m *testing.M) {
	if role := os.Getenv("ROLE"); role != "" {
		serve(role)
	}
	m.Run()
}

func self(role string, env ...string) processtest.Command {
	return processtest.Command{Args: []string{scenarios.Must(os.Executable())}, Env: append(env, "ROLE="+role)}
}

func serve(role string) {
	ctx, seen := context.Background(), map[string]bool{}
	db := scenarios.Must(pgxpool.New(ctx, os.Getenv("DATABASE_URL")))
	run := func(statement, id string) error {
		_, err := db.Exec(ctx, statement, id)
		return err
	}
	const book = `WITH first AS (INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING RETURNING id) INSERT INTO orders (event_id) TABLE first`
	handle := func(id string) error { return run(book, id) }
	if file := os.Getenv("PIDS"); file != "" {
		child := exec.Command("sleep", "600")
		scenarios.Must(child, child.Start())
		fmt.Fprintln(scenarios.Must(os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)), os.Getpid(), child.Process.Pid)
	}
	switch role {
	case "exits":
		log.Fatalf("%s\ncannot use %s", strings.Repeat("a long line of the log\n", 100_000), strings.Join(os.Environ(), " "))
	case "deaf":
		log.Print("listening somewhere else")
		time.Sleep(time.Minute)
	case "ignores the database":
		handle = func(string) error { return nil }
	case "dies":
		handle = func(string) error { log.Fatal("index out of range"); return nil }
	case "fails":
		handle = func(id string) error { return run(`INSERT INTO nowhere VALUES ($1)`, id) }
	case "slow", "slow with a cache":
		time.Sleep(100 * time.Millisecond)
		scenarios.Must(db.Exec(ctx, `CREATE INDEX IF NOT EXISTS by_event ON orders (event_id)`)) // which waits for open transactions
		handle = func(id string) error {
			if seen[id] {
				return nil
			}
			seen[id] = role != "slow" // too early
			return pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
				_, err := tx.Exec(ctx, book, id)
				return err
			})
		}
	case "starts quietly":
		time.Sleep(loadsFor)
	case "checks its tables later":
		time.Sleep(loadsFor)
		handle = afterCheck(ctx, db, handle)
	case "loads late": // as behind gunicorn, which listens first
		load := sync.OnceFunc(func() { time.Sleep(time.Second) })
		inbox := handle
		handle = func(id string) error {
			load()
			if os.Getenv("BUG") == "" {
				return inbox(id)
			}
			found, err := db.Exec(ctx, `SELECT FROM orders WHERE event_id = $1`, id)
			if err != nil || found.RowsAffected() > 0 {
				return err
			}
			return run(`INSERT INTO orders (event_id) VALUES ($1)`, id)
		}
	case "ships":
		shipJobs(ctx)
	case "ships after retries":
		shipAfterRetries(ctx)
	case "pushes":
		serveEnqueue(ctx)
	case "accepts late":
		serveLate()
	case "proxy":
		serveProxy()
	case "behind a proxy":
		serveBehindProxy(ctx, db)
	case "mails":
		serveMails(db)
	case "works by cursor":
		workByCursor(db)
	case "enqueues":
		handle = func(id string) error { return run(`INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING`, id) }
	case "works":
		for ; ; time.Sleep(15 * time.Millisecond) {
			_ = pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error { return work(ctx, tx) }) // the next poll tries again
		}
	}
	http.HandleFunc("/paid", func(w http.ResponseWriter, r *http.Request) {
		if err := handle(r.FormValue("id")); err != nil {
			log.Print("failed: ", err)
			w.WriteHeader(http.StatusInternalServerError)
		}
	})
	log.Fatal(http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), nil))
}

// work books one entry of the inbox. With BUG two workers can take the same one.
func work(ctx context.Context, tx pgx.Tx) error {
	if os.Getenv("BUG") == "" {
		if _, err := tx.Exec(ctx, `LOCK inbox IN SHARE UPDATE EXCLUSIVE MODE NOWAIT`); err != nil {
			return err
		}
	}
	var id string
	if err := tx.QueryRow(ctx, `SELECT id FROM inbox EXCEPT SELECT event_id FROM orders LIMIT 1`).Scan(&id); err != nil {
		return err
	}
	_, err := tx.Exec(ctx, `INSERT INTO orders (event_id) VALUES ($1)`, id)
	return err
}
