package processtest_test

import (
	"context"
	"errors"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/pgtest"
	"github.com/effectonce/effectonce/scenarios/processtest"
	"github.com/effectonce/effectonce/scenarios/providertest"
)

const loadsFor = time.Second

// serveLate opens its port long before it accepts a connection, as gunicorn does.
func serveLate() {
	port := scenarios.Must(net.Listen("tcp", "127.0.0.1:"+os.Getenv("PORT")))
	time.Sleep(loadsFor)
	log.Fatal(http.Serve(port, http.NotFoundHandler()))
}

func TestOpenPortIsNotReady(t *testing.T) {
	t.Parallel()
	ctx, end := context.WithCancel(t.Context())
	defer end()
	h := webhook(t, self("accepts late"))
	open := h.OpenHandler
	h.OpenHandler = func(ctx context.Context, env scenarios.Env) (scenarios.Handler, error) {
		began := time.Now()
		handle, err := open(ctx, env)
		return func(ctx context.Context, m scenarios.Message) error {
			defer end()
			if early := loadsFor - time.Since(began); early > 0 {
				t.Errorf("a delivery came %v before the process could take it", early)
			}
			return handle(ctx, m)
		}, err
	}
	if _, err := scenarios.Explore(ctx, h); ctx.Err() == nil {
		t.Error("no delivery came: ", err)
	}
}

// serveMails ends in order with the status of a JVM. With BUG, a shutdown keeps it from recording a mail that it has sent.
func serveMails(db *pgxpool.Pool) {
	stopping, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	server := &http.Server{Addr: "127.0.0.1:" + os.Getenv("PORT"), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, id := context.Background(), r.FormValue("id")
		if scenarios.Must(db.Exec(ctx, `SELECT FROM inbox WHERE id = $1`, id)).RowsAffected() > 0 {
			return
		}
		scenarios.Must(http.Post(os.Getenv("MAIL_URL")+"/mails", "text/plain", strings.NewReader(id))).Body.Close()
		select {
		case <-stopping.Done():
			if os.Getenv("BUG") != "" {
				os.Exit(143)
			}
		case <-time.After(20 * time.Millisecond):
		}
		scenarios.Must(db.Exec(ctx, `INSERT INTO inbox VALUES ($1)`, id))
	})}
	go func() { log.Print(server.ListenAndServe()) }()
	<-stopping.Done()
	log.Print(server.Shutdown(context.Background()))
	os.Exit(143)
}

func TestStatus143CanBeOrderly(t *testing.T) {
	testlevel.Long(t, "it starts and kills real processes many times")
	t.Parallel()
	for _, c := range []struct {
		bug       string
		isOrderly bool
		want      string
	}{
		{"BUG=1", false, "pass … set Command.EndsBySIGTERM"},
		{"BUG=1", true, "DOUBLED: When the program shut down"},
		{"BUG=", true, "pass … the program shut down right before the effect"},
	} {
		both := scenarios.Both(pgtest.FromFiles[string](t, os.DirFS("testdata")), providertest.New(providertest.Provider{}))
		r, err := testharness.Run(t, both.Service(func(alive context.Context, on scenarios.Two[string, providertest.Endpoint]) scenarios.Handler {
			return scenarios.Webhook(processtest.Serve(alive, func(port string) processtest.Command {
				command := self("mails", "DATABASE_URL="+on.First, "MAIL_URL="+on.Second.URL, "PORT="+port, c.bug)
				command.EndsBySIGTERM = c.isOrderly
				return command
			}), paid)
		}), testharness.OnlyScenes("shut down right before"))
		testharness.WantOutcome(t, c.want, r, err)
	}
}

func TestCommandThatCannotStartIsTriedOnce(t *testing.T) {
	h, tries := webhook(t, self("exits")), 0
	open := h.OpenHandler
	h.OpenHandler = func(ctx context.Context, env scenarios.Env) (scenarios.Handler, error) {
		tries++
		return open(ctx, env)
	}
	if _, err := testharness.Run(t, h); err == nil || tries != 1 {
		t.Errorf("%d tries, %v", tries, err)
	}
}

func TestUsualBugComesBeforeMeasuring(t *testing.T) {
	testlevel.Long(t, "it starts and kills real processes many times")
	t.Parallel()
	r, err := testharness.Run(t, webhook(t, self("loads late", "BUG=1")))
	testharness.WantOutcome(t, "DOUBLED: When two workers received the message at once", r, err)
	if observed := strings.Join(r.Observed, "\n"); strings.Contains(observed, "dedup window") || !strings.Contains(observed, "process starts: ") {
		t.Error(observed)
	}
}

func TestJobWorkersAreKept(t *testing.T) {
	testlevel.Long(t, "it starts and kills real processes many times")
	t.Parallel()
	for role, isKept := range map[string]bool{"works": true, "works by cursor": false} {
		r, err := testharness.Run(t, withJobs(t, role), scenarios.DeferredWork(time.Second), testharness.OnlyScenes("came twice, one after"))
		testharness.WantOutcome(t, "pass", r, err)
		needsNew := slices.ContainsFunc(r.Observed, func(line string) bool { return strings.HasPrefix(line, "each plan got new workers") })
		if t.Log(r.Observed); needsNew == isKept || len(r.Doubts) > 0 {
			t.Errorf("%s: %q, doubts %q", role, r.Observed, r.Doubts)
		}
	}
}

func withJobs(t *testing.T, role string, env ...string) scenarios.Harness {
	return orders(t).Service(func(alive context.Context, dsn string) scenarios.Handler {
		processtest.Start(alive, self(role, append(slices.Clip(env), "DATABASE_URL="+dsn)...))
		return scenarios.Webhook(processtest.Serve(alive, func(port string) processtest.Command {
			return self("enqueues", "DATABASE_URL="+dsn, "PORT="+port)
		}), paid)
	})
}

// workByCursor keeps in its memory how many jobs it has seen, so it finds none on restored data.
func workByCursor(db *pgxpool.Pool) {
	const next = `INSERT INTO orders (event_id) SELECT id FROM inbox WHERE (SELECT count(*) FROM inbox) > $1 EXCEPT SELECT event_id FROM orders`
	for seen := int64(0); ; time.Sleep(15 * time.Millisecond) {
		tx, err := db.Begin(context.Background())
		if err != nil {
			continue
		}
		_, err = tx.Exec(context.Background(), `LOCK inbox IN SHARE UPDATE EXCLUSIVE MODE NOWAIT`)
		booked, failed := tx.Exec(context.Background(), next, seen)
		if errors.Join(err, failed, tx.Commit(context.Background())) == nil {
			seen += booked.RowsAffected()
		}
	}
}
