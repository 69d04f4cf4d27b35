//go:build unix

package rabbittest_test

import (
	"crypto/rand"
	"errors"
	"os"
	"strings"
	"sync"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/rabbittest"
)

// runChild declares a queue, waits for the parent, and plays one plan.
func runChild(t *testing.T, queue string) {
	var once sync.Once
	h := rabbittest.Loop(t, consumer{}.run,
		rabbittest.Declare(func(ch *amqp.Channel) error {
			_, err := ch.QueueDeclare(queue, true, false, false, false, nil)
			once.Do(testharness.WaitForParent)
			_, gone := ch.QueueDeclarePassive(queue, true, false, false, false, nil)
			return errors.Join(err, gone)
		}))
	expect(t, "pass", h, scenarios.AtLeastOnce(), func(c *config.Config) {
		c.Plan = `effectonce plan 1; tier loop; worker w1 zone=0; key k1 "c" "m1"; publish k1; end 1`
	})
}

func TestNextRunRemovesKilledRuns(t *testing.T) {
	testlevel.Long(t, "it waits for RabbitMQ in many scenes")
	if queue := testharness.ChildRole(); queue != "" {
		runChild(t, queue)
		return
	}
	url := rabbittest.ServerURL(t)
	conn, err := amqp.Dial(url)
	testharness.Must(t, err)
	defer conn.Close()
	channel := func() *amqp.Channel {
		ch, err := conn.Channel()
		testharness.Must(t, err)
		return ch
	}
	// start returns a child that waits, and the server's name of its queue.
	start := func() (child *testharness.Child, name string) {
		queue := rand.Text()
		child = testharness.StartChild(t, queue, "EFFECTONCE_BACKEND=dsn", "EFFECTONCE_RABBITMQ_URL="+url).Ready()
		ch := channel()
		defer ch.Close()
		for !strings.HasSuffix(name, queue) {
			entry, isRead, err := ch.Get("effectonce-ledger", false)
			if name = string(entry.Body); !isRead {
				t.Fatalf("the ledger lacks the queue: %v", err)
			}
		}
		return child, name
	}
	exists := func(queue string) bool {
		_, err := channel().QueueDeclarePassive(queue, true, false, false, false, nil)
		return err == nil
	}

	alive, ofAlive := start()
	for _, signal := range []os.Signal{os.Kill, os.Interrupt} {
		killed, ofKilled := start()
		if killed.End(signal); !exists(ofKilled) {
			t.Fatalf("%v has left no queue", signal)
		}
		next, _ := start()
		if output := next.Finish(); exists(ofKilled) || !exists(ofAlive) || !strings.Contains(output, "removed 2 queues and exchanges of killed runs") {
			t.Errorf("after %v the killed run has its queue: %v, the other run: %v\n%s", signal, exists(ofKilled), exists(ofAlive), output)
		}
	}
	if alive.Finish(); exists(ofAlive) {
		t.Error("a run that has ended has left its queue")
	}
}
