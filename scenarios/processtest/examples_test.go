package processtest_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/pgtest"
	"github.com/effectonce/effectonce/scenarios/processtest"
	"github.com/effectonce/effectonce/scenarios/rabbittest"
)

func orders(t testing.TB) scenarios.Database[string] {
	return pgtest.FromFiles[string](t, os.DirFS("testdata")).Watch("orders", `SELECT count(*) FROM orders WHERE event_id = $1`)
}

func paid(m scenarios.Message) *http.Request {
	return httptest.NewRequest("POST", "/paid?id="+m.ID, nil)
}

// webhook runs a command with the addresses of its worker.
func webhook(t testing.TB, c processtest.Command) scenarios.Harness {
	return orders(t).Service(func(alive context.Context, dsn string) scenarios.Handler {
		return scenarios.Webhook(processtest.Serve(alive, func(port string) processtest.Command {
			own := c
			own.Env = append([]string{"DATABASE_URL=" + dsn, "PORT=" + port}, c.Env...)
			return own
		}), paid)
	})
}

func TestGoMain(t *testing.T) {
	program := build(t, "./testdata/gomain")
	pair(t, func(t *testing.T, bug string) scenarios.Harness {
		return webhook(t, processtest.Command{Args: []string{program}, Env: []string{bug}})
	}, "DOUBLED")
}

func TestFlask(t *testing.T) {
	testlevel.Long(t, "it starts and kills real processes many times")
	python := python(t, "flask, psycopg2")
	pair(t, func(t *testing.T, bug string) scenarios.Harness {
		return webhook(t, processtest.Command{Args: []string{python, "app.py"}, Dir: "testdata", Env: []string{bug}})
	}, "DOUBLED")
}

func TestExpress(t *testing.T) {
	testlevel.Long(t, "it starts and kills real processes many times")
	modules := nodeModules(t, "express", "pg")
	pair(t, func(t *testing.T, bug string) scenarios.Harness {
		return webhook(t, processtest.Command{Args: []string{"node", "testdata/app.js"}, Env: []string{modules, bug}, Ready: "/health"})
	}, "LOST")
}

func TestPika(t *testing.T) {
	testlevel.Long(t, "it starts and kills real processes many times")
	python := python(t, "pika, psycopg2")
	pair(t, func(t *testing.T, bug string) scenarios.Harness {
		return rabbittest.LoopWith(t, orders(t), func(ctx context.Context, env rabbittest.Env, dsn string) error {
			return processtest.Run(ctx, processtest.Command{
				Args: []string{python, "testdata/consumer.py"}, Env: []string{"DATABASE_URL=" + dsn, "AMQP_URL=" + env.URL, "QUEUE=" + env.Queue, bug},
			})
		})
	}, "LOST")
}
