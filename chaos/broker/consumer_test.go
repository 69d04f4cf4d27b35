package broker_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/effectonce/effectonce/chaos/broker"
	"github.com/effectonce/effectonce/model"
)

const (
	second = time.Second
	day    = 24 * time.Hour
)

// consumer remembers the last receipt of each message that it polled.
type consumer struct {
	*testing.T
	*broker.Broker
	receipts map[string]int
}

func newConsumer(t *testing.T, s broker.Settings, ids ...string) *consumer {
	t.Helper()
	b, err := broker.New(s)
	if err != nil {
		t.Fatal(err)
	}
	d := &consumer{t, b, map[string]int{}}
	for _, id := range ids {
		d.Publish(model.Message{Consumer: "c", ID: id}, 0)
	}
	return d
}

func keyed(id string) model.Key { return model.Key{Consumer: "c", ID: id} }

// polls expects these messages as id/delivery, copies as id+copy/delivery.
func (d *consumer) polls(now time.Duration, most int, want ...string) {
	d.Helper()
	var got []string
	for _, m := range d.Poll(now, most) {
		name := m.ID
		if m.Copy > 0 {
			name += fmt.Sprintf("+%d", m.Copy)
		}
		d.receipts[name] = m.Receipt
		got = append(got, fmt.Sprintf("%s/%d", name, m.Delivery))
	}
	if !slices.Equal(got, want) {
		d.Fatalf("Poll at %v returned %q, want %q", now, got, want)
	}
}

func (d *consumer) acks(name string, now time.Duration, want bool) {
	d.Helper()
	if got := d.Ack(d.receipts[name], now); got != want {
		d.Fatalf("Ack of %s at %v returned %v", name, now, got)
	}
}

func (d *consumer) nacks(name string, visibleAt time.Duration) {
	d.Helper()
	if !d.Nack(d.receipts[name], visibleAt) {
		d.Fatalf("Nack of %s returned false", name)
	}
}

func (d *consumer) next(now, want time.Duration) {
	d.Helper()
	if got, ok := d.Next(now); !ok || got != want {
		d.Fatalf("Next(%v) = %v, %v; want %v", now, got, ok, want)
	}
}

// leaves expects this many outstanding messages, and these dead letters.
func (d *consumer) leaves(outstanding int, dead ...string) {
	d.Helper()
	var got []string
	for _, m := range d.Dead() {
		got = append(got, fmt.Sprintf("%s/%d", m.ID, m.Delivery))
	}
	if n := d.Outstanding(); n != outstanding || !slices.Equal(got, dead) {
		d.Fatalf("%d messages outstanding, dead letters %q; want %d and %q", n, got, outstanding, dead)
	}
	if _, more := d.Next(0); outstanding == 0 && more {
		d.Fatal("Next announces something although nothing is outstanding")
	}
}

func (d *consumer) succeeds(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}
