package adapters_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
)

// row is a record as a user's own table stores it.
type row struct {
	Status  string
	Tries   int
	Expires int64 // seconds
}

// table is a store over row. It returns the configured answer and records every call.
type table struct {
	answer  row
	claimed bool
	err     error
	calls   []string
}

func (t *table) Begin(_ context.Context, consumer, id string, now time.Time, lease time.Duration) (row, bool, error) {
	t.calls = append(t.calls, fmt.Sprint("begin ", consumer, " ", id, " ", now.Unix(), " ", lease))
	return t.answer, t.claimed, t.err
}

func (t *table) Complete(_ context.Context, consumer, id string, now time.Time) error {
	t.calls = append(t.calls, fmt.Sprint("complete ", consumer, " ", id, " ", now.Unix()))
	return t.err
}

func (t *table) Prune(_ context.Context, before time.Time) (int, error) {
	t.calls = append(t.calls, fmt.Sprint("prune ", before.Unix()))
	return 7, t.err
}

func (t *table) CompleteClaim(context.Context, string, string, model.Record, time.Time) error {
	return model.ErrFenced
}

func (t *table) Close() error { return nil }

func record(r row) model.Record {
	if r.Status == "" {
		return model.Record{}
	}
	return model.Record{State: model.State(r.Status), Attempts: r.Tries, LeaseUntil: time.Unix(r.Expires, 0)}
}

func Example() {
	mine := &table{answer: row{Status: "PROCESSING", Tries: 2, Expires: 90}, claimed: true}

	var store model.Store = adapters.From(mine, record)
	r, claimed, err := store.Begin(context.Background(), "billing", "m-1", time.Unix(60, 0), 30*time.Second)

	fmt.Println(claimed, r.State, r.Attempts, r.LeaseUntil.Unix(), err)
	// Output: true PROCESSING 2 90 <nil>
}

func TestFromForwardsEveryCall(t *testing.T) {
	boom := errors.New("boom")
	mine := &table{answer: row{Status: "DONE", Tries: 3}, err: boom}
	store := adapters.From(mine, record)
	ctx := context.Background()

	r, claimed, err := store.Begin(ctx, "c", "m", time.Unix(5, 0), time.Second)
	if r.State != model.Done || r.Attempts != 3 || claimed || !errors.Is(err, boom) {
		t.Errorf("Begin returned %+v, %v, %v", r, claimed, err)
	}
	if err := store.Complete(ctx, "c", "m", time.Unix(6, 0)); !errors.Is(err, boom) {
		t.Errorf("Complete returned %v, want the store's own error", err)
	}
	if n, err := store.Prune(ctx, time.Unix(7, 0)); n != 7 || !errors.Is(err, boom) {
		t.Errorf("Prune returned %d, %v, want 7 and the store's own error", n, err)
	}
	want := []string{"begin c m 5 1s", "complete c m 6", "prune 7"}
	if fmt.Sprint(mine.calls) != fmt.Sprint(want) {
		t.Errorf("the store got the calls %q, want %q", mine.calls, want)
	}
}

func TestFromHidesOptionalInterfaces(t *testing.T) {
	mine := &table{}
	store := adapters.From(mine, record)
	if _, ok := store.(model.Fencer); ok {
		t.Error("the result of From is a Fencer, want the three methods only")
	}

	var fenced any = struct {
		model.Store
		model.Fencer
	}{store, mine}
	if _, ok := fenced.(model.Store); !ok {
		t.Error("the store with an embedded Fencer is no longer a Store")
	}
	f, ok := fenced.(model.Fencer)
	if !ok {
		t.Fatal("the embedded Fencer is not found")
	}
	if err := f.CompleteClaim(context.Background(), "c", "m", model.Record{}, time.Time{}); !errors.Is(err, model.ErrFenced) {
		t.Errorf("CompleteClaim returned %v, want the store's own ErrFenced", err)
	}
}
