package redistest

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters"
	shipped "github.com/effectonce/effectonce/adapters/redis"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
)

func forStore[DB any](db *scenarios.Database[DB], d *databases, allFaults func(ended func()) (adapters.Server, []string), retries int,
	connect connector[DB]) (adapters.StoreServer, error) {
	faults, gaps := allFaults(func() {}) // go-redis notices a closed connection
	db.Server = faults
	d.forStore = true
	s := adapters.StoreServer{Control: shipped.Control, Size: d.size, AgeTexts: ageing.WithTexts(d.age), Precision: time.Millisecond}
	s.Shared = func(namespace string) bool {
		_, err := d.borrowed(namespace)
		return err != nil
	}
	var zero DB
	if _, kitOpensClient := any(zero).(*redis.Client); !kitOpensClient {
		s.Gaps = append(gaps, "retries: the store opens its own client, so only its own setting was tried")
		if retries != 0 {
			return s, errors.New("Database.Retries is for the client of redistest.Database; set the retries where the store opens its own")
		}
		return s, nil
	}
	s.Gaps = append(gaps, "retries: those of go-redis were off; by default it has 3, which Database.Retries(3) tests")
	if retries > 0 {
		s.Gaps = append(gaps, fmt.Sprintf("retries: go-redis had %d, and no other number was tried", retries))
	}
	db.Connect = func(alive context.Context, namespace string, addrs []string) (DB, error) {
		o := d.optionsOf(namespace, addrs[0])
		o.ClientName = namespace
		o.MaxRetries = retries
		if retries == 0 {
			o.MaxRetries = noRetries
		}
		return connect(alive, o, d.collisionsOf(namespace))
	}
	if d.guard == nil { // the server cannot tell of a request that is still in the guard
		s.Settled = func(ctx context.Context, namespace string) error { return shipped.Settled(ctx, d.url, namespace) }
	}
	return s, nil
}
