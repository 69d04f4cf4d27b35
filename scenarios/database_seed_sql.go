package scenarios

import (
	"context"
	"errors"
	"slices"

	"github.com/effectonce/effectonce/adapters"
)

// SeedSQL is [Database.Seed] with SQL:
//
//	db.SeedSQL(`INSERT INTO bookings (reference, cents) VALUES ($1, 1500)`)
//
// $1 is the message's id, as in [Database.Watch]. Several statements run in one transaction, with your triggers and
// foreign keys. They run for each message, so the insert of a row that messages share has to ignore a duplicate.
// With two databases, they run on the first one that takes SQL.
func (d Database[DB]) SeedSQL(statements string) Database[DB] {
	open := func(_ context.Context, namespace string) (hookFunc, error) {
		i := slices.IndexFunc(d.Data, func(data adapters.Data) bool { return data.Write != nil })
		if i < 0 {
			return nil, errors.New("this database takes no SQL; use Seed")
		}
		return func(ctx context.Context, m Message) (adapters.Rows, error) {
			return adapters.Rows{}, d.Data[i].Write(ctx, namespace, statements, m.Event)
		}, nil
	}
	return d.withHook(adapters.Hook{Role: adapters.Seeds, Name: "SeedSQL", Open: open})
}
