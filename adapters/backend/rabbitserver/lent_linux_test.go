package rabbitserver

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/chaos/rabbit"
	"github.com/effectonce/effectonce/ci/testlevel"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// evaluate runs Erlang in a private server, and returns the result.
func evaluate(t *testing.T, p *server.Process, expression string) string {
	t.Helper()
	argv, result := p.Argv(p.Port), filepath.Join(filepath.Dir(p.Log()), "result")
	must(t, p.Run(t.Context(), "/usr/bin/env", "ERL_EPMD_PORT="+argv[len(argv)-1], "ERL_FLAGS=-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}",
		filepath.Join(filepath.Dir(argv[4]), "rabbitmqctl"), "-n", "effectonce@localhost", "eval",
		`ok = file:write_file("`+result+`", io_lib:format("~p", [begin `+expression+` end])).`))
	text, err := os.ReadFile(result)
	must(t, err)
	return string(text)
}

const (
	// lend gives the user the documented permissions, and sends all dead and unroutable messages to the team's exchange.
	lend = `ok = rabbit_policy:set(<<"/">>, <<"all">>, <<".*">>, [{<<"dead-letter-exchange">>, <<"real">>}, {<<"alternate-exchange">>, <<"real">>}], 0, <<"all">>, <<"test">>),
		ok = rabbit_auth_backend_internal:set_permissions(<<"effectonce">>, <<"/">>, <<"^effectonce-">>, <<"^effectonce-">>, <<"^effectonce-">>, <<"test">>)`
	state = `[lists:sort(L) || L <- [rabbit_amqqueue:info_all(<<"/">>, [name, messages]), rabbit_exchange:list_names(), rabbit_binding:list(<<"/">>)]]`
	// dropAll does to the server what the death of all clients does.
	dropAll = `[begin M = monitor(process, C), exit(C, kill), receive {'DOWN', M, _, _, _} -> ok end end || C <- rabbit_networking:connections()]`
)

func channelAt(t *testing.T, url string) *amqp.Channel {
	t.Helper()
	conn, err := dial(url)
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	ch, err := conn.Channel()
	must(t, err)
	return ch
}

func queue(ch *amqp.Channel, name string, arguments amqp.Table) error {
	_, err := ch.QueueDeclare(name, true, false, false, false, arguments)
	return err
}

// reachOut names the team's queue and exchange in each way that AMQP has.
func reachOut(ch *amqp.Channel) error {
	send := func(exchange, key string) error {
		return ch.Publish(exchange, key, false, false, amqp.Publishing{ReplyTo: "real", Headers: amqp.Table{"CC": []any{"real"}, "BCC": []any{"real"}}})
	}
	reject := func(from string, arguments amqp.Table) error {
		if err := errors.Join(queue(ch, from, arguments), send("", from)); err != nil {
			return err
		}
		deliveries, err := ch.Consume(from, "", false, false, false, false, nil)
		if err != nil {
			return err
		}
		return (<-deliveries).Reject(false)
	}
	_, nameErr := ch.QueueDeclare("", true, false, false, false, nil)
	err := errors.Join(nameErr, send("", "nobody"), send("amq.direct", "real"),
		ch.ExchangeDeclare("unbound", "direct", true, false, false, false, nil), send("unbound", ""),
		reject("plain", nil), reject("quorum", amqp.Table{"x-queue-type": "quorum"}),
		reject("by-exchange", amqp.Table{"x-dead-letter-exchange": "real"}),
		reject("by-key", amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "real"}),
		ch.ExchangeDeclare("alternates", "direct", true, false, false, false, amqp.Table{"alternate-exchange": "real"}), send("alternates", ""),
		ch.ExchangeDeclare("real", "fanout", true, false, false, false, nil), ch.ExchangeBind("real", "", "amq.fanout", false, nil), send("amq.fanout", ""),
		queue(ch, "real", nil), ch.QueueUnbind("real", "", "real", nil))
	_, purgeErr := ch.QueuePurge("real", false)
	_, deleteErr := ch.QueueDelete("real", false, false, false)
	return errors.Join(err, purgeErr, deleteErr, ch.ExchangeDelete("real", false, false))
}

func TestLentServerStaysAsItWas(t *testing.T) {
	testlevel.Long(t, "it starts RabbitMQ several times")
	t.Setenv(server.EnvBackend, string(server.KindProcess))
	shared := Share()
	s := shared.Need(t)
	defer shared.Close()
	p, team := server.ProcessOf(s), channelAt(t, s.DSN())
	must(t, queue(team, "real", nil), team.ExchangeDeclare("real", "fanout", true, false, false, false, nil), team.QueueBind("real", "", "real", false, nil),
		team.Publish("real", "", false, false, amqp.Publishing{}), queue(team, "effectonce-aaaaaaaaaaaaaaaa.results", nil))
	before := evaluate(t, p, lend+", "+state)

	borrow := func() (*rabbit.Space, error) { return rabbit.Borrow(s.DSN(), func(line string) { t.Log(line) }) }
	killed, err := borrow()
	must(t, err)
	proxy, err := killed.Connect(rabbit.Options{})
	must(t, err)
	must(t, reachOut(channelAt(t, proxy.URL())), proxy.Close())
	if left := evaluate(t, p, dropAll+", "+state); !strings.Contains(left, ".by-key") {
		t.Fatalf("the killed run has left %s", left)
	}

	var runs sync.WaitGroup
	for range 8 {
		runs.Go(func() {
			next, err := borrow()
			if err == nil {
				err = next.Close()
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	runs.Wait()
	if after := evaluate(t, p, state); after != before {
		t.Errorf("before:\n%s\nafter:\n%s", before, after)
	}
}
