package scenarios

import (
	"context"
	"errors"
	"slices"

	"github.com/effectonce/effectonce/adapters"
)

// Watch tells the kit where your effects are, so that your code needs no call of [Message.ApplyTx]:
//
//	db.Watch("orders", `SELECT count(*) FROM orders WHERE event_id = $1`)
//
// $1 is the message's id on every database, and may be left out. On Redis the query is a command, such as "GET credit:$1".
//
// The result may be any rows. Whatever went wrong, it must equal the result after clean single deliveries of the same messages, in
// some order. The kit restores the data before each plan.
func (d Database[DB]) Watch(name, query string) Database[DB] {
	return d.withHook(adapters.Hook{Role: adapters.Watches, Name: name, Query: d.respelled(query), Open: d.queryHook(query)})
}

// WatchFunc is [Database.Watch] with a function. It gets connections of its own, which no fault hits. Numbers in the result tell a
// lost effect from a doubled one.
func (d Database[DB]) WatchFunc(name string, read func(ctx context.Context, db DB, m Message) (string, error)) Database[DB] {
	open := d.funcHook(func(ctx context.Context, db DB, m Message) (adapters.Rows, error) {
		value, err := read(ctx, db, m)
		return adapters.Rows{Columns: []string{"result"}, Values: [][]string{{value}}}, err
	})
	return d.withHook(adapters.Hook{Role: adapters.Watches, Name: name, Open: open})
}

// DeadLetters is a query that returns a row, or a count above zero, if your code has given up on message $1. Such a message needs
// no effect. The query replaces calls of [Message.PutAside].
func (d Database[DB]) DeadLetters(query string) Database[DB] {
	return d.withHook(adapters.Hook{Role: adapters.FindsDeadLetter, Name: "DeadLetters", Query: d.respelled(query), Open: d.queryHook(query)})
}

// Seed writes the rows that a message needs, such as the order that it pays. It runs once for each message, before the first
// delivery and outside the faults.
func (d Database[DB]) Seed(write func(ctx context.Context, db DB, m Message) error) Database[DB] {
	open := d.funcHook(func(ctx context.Context, db DB, m Message) (adapters.Rows, error) {
		return adapters.Rows{}, write(ctx, db, m)
	})
	return d.withHook(adapters.Hook{Role: adapters.Seeds, Name: "Seed", Open: open})
}

// Cleanup is your job that deletes old dedup records or frees old claims. The kit runs it whenever it has let time pass.
func (d Database[DB]) Cleanup(job func(ctx context.Context, db DB) error) Database[DB] {
	open := d.funcHook(func(ctx context.Context, db DB, _ Message) (adapters.Rows, error) {
		return adapters.Rows{}, job(ctx, db)
	})
	return d.withHook(adapters.Hook{Role: adapters.CleansUp, Name: "Cleanup", Open: open})
}

type (
	hookFunc = func(context.Context, Message) (adapters.Rows, error)
	openHook = func(alive context.Context, namespace string) (hookFunc, error)
)

func (d Database[DB]) withHook(h adapters.Hook) Database[DB] {
	d.hooks = append(slices.Clip(d.hooks), h)
	return d
}

// respelled returns the query with $1 as its placeholder, so that the kit can see whether it names the message.
func (d Database[DB]) respelled(query string) string {
	data, ok := d.queryServer()
	if !ok || data.Respell == nil {
		return query
	}
	return data.Respell(query)
}

func (d Database[DB]) queryServer() (adapters.Data, bool) {
	for _, data := range d.Data {
		if data.Query != nil {
			return data, true
		}
	}
	return adapters.Data{}, false
}

func (d Database[DB]) queryHook(query string) openHook {
	return func(_ context.Context, namespace string) (hookFunc, error) {
		data, ok := d.queryServer()
		if !ok {
			return nil, errors.New("this database takes no queries; use WatchFunc")
		}
		run := func(ctx context.Context, m Message) (adapters.Rows, error) {
			return data.Query(ctx, namespace, query, m.Event)
		}
		return run, nil
	}
}

func (d Database[DB]) funcHook(do func(context.Context, DB, Message) (adapters.Rows, error)) openHook {
	return func(alive context.Context, namespace string) (hookFunc, error) {
		db, err := d.Connect(alive, namespace, d.Upstreams)
		run := func(ctx context.Context, m Message) (adapters.Rows, error) { return do(ctx, db, m) }
		return run, err
	}
}
