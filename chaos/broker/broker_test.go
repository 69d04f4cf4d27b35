package broker_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/effectonce/effectonce/chaos/broker"
	"github.com/effectonce/effectonce/model"
)

// brokerCase is one subtest of TestBroker.
type brokerCase struct {
	name     string
	settings broker.Settings
	ids      string // published before run
	run      func(*consumer)
}

func queue() broker.Settings   { return broker.Settings{AckTimeout: 30 * second} }
func inOrder() broker.Settings { return broker.Settings{AckTimeout: 30 * second, Partitions: 1} }

func TestBroker(t *testing.T) {
	for _, c := range slices.Concat(deliveries(), extremeArguments(), copies(), partitions(), deadLetters()) {
		t.Run(c.name, func(t *testing.T) { c.run(newConsumer(t, c.settings, strings.Fields(c.ids)...)) })
	}
}

func deliveries() []brokerCase {
	return []brokerCase{
		{"acknowledged message does not come again", queue(), "a b c", func(d *consumer) {
			d.polls(0, 2, "a/1", "b/1")
			d.polls(0, 2, "c/1")
			d.polls(0, 2)
			d.leaves(3)
			d.acks("a", 1, true)
			d.acks("a", 1, false)
			d.acks("b", 1, true)
			d.acks("c", 30*second-1, true)
			d.polls(day, 9)
			d.leaves(0)
		}},
		{"message comes again at the timeout and not before", queue(), "a", func(d *consumer) {
			d.polls(second, 1, "a/1")
			d.next(second, 31*second)
			d.polls(31*second-1, 1)
			d.polls(31*second, 1, "a/2")
			d.leaves(1)
		}},
		{"timed-out delivery can be acknowledged until the next one", queue(), "a b", func(d *consumer) {
			d.polls(0, 2, "a/1", "b/1")
			d.acks("a", 40*second, true)
			old := d.receipts["b"]
			d.polls(40*second, 2, "b/2")
			if d.Ack(old, 40*second) || d.Nack(old, 0) || d.LoseAck(old) {
				d.Fatal("an old receipt still counts")
			}
			d.leaves(1)
			d.acks("b", 41*second, true)
			d.leaves(0)
		}},
		{"message comes again after a lost acknowledgement", queue(), "a", func(d *consumer) {
			d.polls(0, 1, "a/1")
			if !d.LoseAck(d.receipts["a"]) {
				d.Fatal("LoseAck returned false")
			}
			d.polls(29*second, 1)
			d.polls(30*second, 1, "a/2")
			d.leaves(1)
		}},
		{"nacked message comes again at its time", queue(), "a b", func(d *consumer) {
			d.polls(0, 2, "a/1", "b/1")
			d.nacks("a", 5*second)
			d.nacks("b", 0)
			d.acks("a", 0, false)
			d.polls(5*second-1, 2, "b/2")
			d.next(5*second-1, 5*second)
			d.polls(5*second, 2, "a/2")
		}},
		{"message that is ready for longest comes first", queue(), "a b", func(d *consumer) {
			d.polls(0, 1, "a/1")
			d.Publish(model.Message{Consumer: "c", ID: "d"}, 31*second)
			d.polls(31*second, 9, "b/1", "a/2", "d/1")
		}},
	}
}

func extremeArguments() []brokerCase {
	return []brokerCase{
		{"time does not go back", queue(), "a", func(d *consumer) {
			d.polls(day, 1, "a/1")
			d.next(second, day+30*second)
			d.polls(second, 1)
		}},
		{"endless ack timeout", broker.Settings{AckTimeout: math.MaxInt64}, "a", func(d *consumer) {
			d.polls(1, 1, "a/1")
			if at, ok := d.Next(1); ok {
				d.Fatalf("Next announces something at %v", at)
			}
			d.polls(math.MaxInt64-1, 1)
		}},
		{"poll of at most zero messages", queue(), "a", func(d *consumer) {
			d.polls(0, 0)
			d.polls(0, -1)
			d.polls(0, 1, "a/1")
		}},
	}
}

func copies() []brokerCase {
	return []brokerCase{
		{"id published twice makes two messages", queue(), "a a", func(d *consumer) {
			batch := d.Poll(0, 2)
			if len(batch) != 2 || batch[0].Sequence != 1 || batch[1].Sequence != 2 || batch[1].Delivery != 1 {
				d.Fatalf("got %+v", batch)
			}
			d.Ack(batch[0].Receipt, 0)
			d.leaves(1)
		}},
		{"burst while the message is being handled", queue(), "a b", func(d *consumer) {
			d.polls(0, 1, "a/1")
			d.succeeds(d.Burst(keyed("a"), 2, second))
			d.polls(second, 9, "b/1", "a+1/1", "a+2/1")
			d.acks("a+1", second, true)
			d.acks("a", second, true)
			d.leaves(2)
			d.succeeds(d.Burst(keyed("a"), 1, 2*second))
			d.polls(2*second, 9, "a+3/1")
			d.leaves(3)
		}},
		{"reorder by pick until pick is nil", queue(), "a b c d", func(d *consumer) {
			var asked []int
			d.Reorder(func(n int) int { asked = append(asked, n); return n - 1 })
			d.polls(0, 2, "d/1", "c/1")
			d.Reorder(nil)
			d.polls(0, 9, "a/1", "b/1")
			if !slices.Equal(asked, []int{4, 3}) {
				d.Fatalf("pick was called with %v", asked)
			}
		}},
		{"redelivery at the edge of the window and after it", queue(), "a", func(d *consumer) {
			d.polls(0, 1, "a/1")
			d.acks("a", second, true)
			for _, at := range []time.Duration{second + 7*day - 1, second + 7*day, 30 * day} {
				d.succeeds(d.Redeliver(keyed("a"), at))
			}
			d.leaves(3)
			d.next(second, second+7*day-1)
			d.polls(second+7*day-2, 9)
			d.polls(second+7*day-1, 9, "a+1/1")
			d.acks("a+1", second+7*day-1, true)
			d.polls(second+7*day, 9, "a+2/1")
			d.acks("a+2", second+7*day, true)
			d.polls(30*day, 9, "a+3/1")
			d.leaves(1)
		}},
		{"redelivery scheduled in the past comes at once", queue(), "a", func(d *consumer) {
			d.polls(day, 1, "a/1")
			d.acks("a", day, true)
			d.succeeds(d.Redeliver(keyed("a"), second))
			d.polls(day, 1, "a+1/1")
		}},
	}
}

func partitions() []brokerCase {
	return []brokerCase{
		{"burst ignores the order of a partition", inOrder(), "a b", func(d *consumer) {
			d.polls(0, 9, "a/1")
			d.succeeds(d.Burst(keyed("a"), 1, 0))
			d.polls(0, 9, "a+1/1")
			d.acks("a", 0, true)
			d.polls(0, 9, "b/1")
		}},
		{"partition keeps its order", inOrder(), "a b c", func(d *consumer) {
			d.polls(0, 9, "a/1")
			d.polls(29*second, 9)
			d.polls(30*second, 9, "a/2")
			d.nacks("a", 50*second)
			d.polls(49*second, 9)
			d.polls(50*second, 9, "a/3")
			d.acks("a", 50*second, true)
			d.polls(50*second, 9, "b/1")
			d.acks("b", 90*second, true) // timed out, but acknowledged before its next delivery
			d.polls(90*second, 9, "c/1")
		}},
		{"redelivery comes before younger messages of its partition", inOrder(), "a b c", func(d *consumer) {
			d.polls(0, 9, "a/1")
			d.acks("a", 0, true)
			d.succeeds(d.Redeliver(keyed("a"), 10*second))
			d.polls(second, 9, "b/1")
			d.acks("b", second, true)
			d.polls(10*second, 9, "a+1/1") // c was ready, but now it is behind a
			d.polls(10*second, 9)
			d.acks("a+1", 10*second, true)
			d.polls(10*second, 9, "c/1")
		}},
		{"poison message blocks its partition", inOrder(), "poison b", func(d *consumer) {
			for n := range 50 {
				d.polls(time.Duration(n)*second, 9, fmt.Sprintf("poison/%d", n+1))
				d.nacks("poison", time.Duration(n+1)*second)
			}
			d.leaves(2)
		}},
	}
}

func deadLetters() []brokerCase {
	return []brokerCase{
		{"dead letter unblocks its partition", broker.Settings{AckTimeout: 30 * second, DeadAfter: 3, Partitions: 1}, "poison b", func(d *consumer) {
			d.polls(0, 9, "poison/1")
			d.polls(30*second, 9, "poison/2")
			d.nacks("poison", 30*second)
			d.polls(30*second, 9, "poison/3")
			d.next(30*second, 60*second)
			d.polls(60*second-1, 9)
			d.polls(60*second, 9, "b/1")
			d.acks("poison", 60*second, false)
			d.acks("b", 60*second, true)
			d.leaves(0, "poison/3")
		}},
		{"last allowed nack makes a dead letter at once", broker.Settings{AckTimeout: 30 * second, DeadAfter: 1}, "poison", func(d *consumer) {
			d.polls(0, 1, "poison/1")
			d.nacks("poison", day)
			d.leaves(0, "poison/1")
		}},
		{"replayed dead letter starts its deliveries again", broker.Settings{AckTimeout: 30 * second, DeadAfter: 2, Partitions: 1}, "poison b c", func(d *consumer) {
			d.polls(0, 1, "poison/1")
			d.polls(30*second, 1, "poison/2")
			d.polls(60*second, 1, "b/1")
			d.succeeds(d.Replay(keyed("poison"), 60*second))
			d.leaves(3)
			if err := d.Replay(keyed("poison"), 60*second); err == nil {
				d.Fatal("a message was replayed twice")
			}
			d.acks("b", 60*second, true)
			d.polls(61*second, 1, "c/1")
			d.acks("c", 61*second, true)
			d.polls(61*second, 1, "poison/1")
			d.polls(91*second, 1, "poison/2")
			d.polls(121*second, 1)
			d.leaves(0, "poison/2")
		}},
	}
}

func TestPartitionDeliversOneMessageAtATime(t *testing.T) {
	d := newConsumer(t, broker.Settings{AckTimeout: second, Partitions: 8})
	for i := range 100 {
		d.Publish(model.Message{Consumer: "c", ID: fmt.Sprint(i)}, 0)
		d.Publish(model.Message{Consumer: "c", ID: fmt.Sprint(i)}, 0)
	}
	batch := d.Poll(0, 1000)
	if len(batch) != 8 {
		t.Fatalf("%d of 8 partitions delivered a message", len(batch))
	}
	for _, m := range batch {
		for _, other := range d.Poll(0, 1000) {
			t.Fatalf("%s came while %s was unacknowledged", other.ID, m.ID)
		}
		d.Ack(m.Receipt, 0)
		if next := d.Poll(0, 1000); len(next) != 1 || next[0].ID != m.ID || next[0].Sequence != m.Sequence+1 {
			t.Fatalf("after the Ack of %s came %+v", m.ID, next)
		}
	}
}

func TestBadInputIsRefused(t *testing.T) {
	for want, s := range map[string]broker.Settings{
		"AckTimeout": {}, "AckTimeout -1s": {AckTimeout: -second},
		"DeadAfter -1":  {AckTimeout: second, DeadAfter: -1},
		"Partitions -1": {AckTimeout: second, Partitions: -1},
	} {
		if b, err := broker.New(s); b != nil || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v", s, err)
		}
	}
	d := newConsumer(t, broker.Settings{AckTimeout: second}, "a")
	for want, err := range map[string]error{
		"never published":        d.Burst(keyed("b"), 1, 0),
		"at least one is needed": d.Burst(keyed("a"), 0, 0),
		"was not acknowledged":   d.Redeliver(keyed("a"), 0),
		"is no dead letter":      d.Replay(keyed("a"), 0),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q: %v", want, err)
		}
	}
	if d.Ack(0, 0) || d.Nack(7, 0) || d.LoseAck(7) {
		t.Error("an unknown receipt counts")
	}
	d.Reorder(func(n int) int { return n })
	defer func() {
		if recover() == nil {
			t.Error("Poll accepted a pick out of range")
		}
	}()
	d.Poll(0, 1)
}

func TestConsumerMayChangeTheBody(t *testing.T) {
	d := newConsumer(t, broker.Settings{AckTimeout: second})
	body := []byte("pay 5")
	d.Publish(model.Message{Consumer: "c", ID: "a", Body: body}, 0)
	body[4] = '6'
	d.Poll(0, 1)[0].Body[4] = '7'
	if again := d.Poll(second, 1); string(again[0].Body) != "pay 5" {
		t.Fatalf("the body is %q", again[0].Body)
	}
}

func TestManyGoroutinesLoseNothing(t *testing.T) {
	d := newConsumer(t, broker.Settings{AckTimeout: second, DeadAfter: 3, Partitions: 4})
	var workers sync.WaitGroup
	var made, acked atomic.Int64
	for w := range 4 {
		workers.Go(func() {
			for i := range 300 {
				now := time.Duration(i) * second / 4
				key := keyed(fmt.Sprint(w, "-", i%50))
				d.Publish(model.Message{Consumer: key.Consumer, ID: key.ID}, now)
				made.Add(1)
				for n, m := range d.Poll(now, 3) {
					switch (i + n) % 4 {
					case 0:
						d.LoseAck(m.Receipt)
					case 1:
						d.Nack(m.Receipt, now+second)
					default:
						if d.Ack(m.Receipt, now) {
							acked.Add(1)
						}
					}
				}
				if i%7 == 0 {
					if d.Burst(key, 1, now) == nil {
						made.Add(1)
					}
					if d.Redeliver(key, now+second) == nil {
						made.Add(1)
					}
					_ = d.Replay(key, now)
				}
				d.Next(now)
			}
		})
	}
	workers.Wait()
	drained := drain(d, d.Broker, 1000*second)
	dead := len(d.Dead())
	if acked.Load() == 0 || dead == 0 {
		t.Fatalf("some calls had no effect: %d acknowledged, %d dead", acked.Load(), dead)
	}
	if ended := int(acked.Load()) + len(drained) + dead; ended != int(made.Load()) {
		t.Fatalf("%d acknowledged or dead, but %d were made", ended, made.Load())
	}
}
