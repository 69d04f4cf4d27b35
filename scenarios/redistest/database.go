package redistest

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/backend/redisserver"
	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
)

// databases borrows a logical database for each namespace. Without one, the workers use the database of the URL, and the kit
// touches no key.
type databases struct {
	url      string
	times    ageing.Text
	home     *redis.Client // reads the database of the URL
	readOnly sync.Map      // has the names of commands that passed checkReadOnly

	mu      sync.Mutex
	byName  map[string]*redisserver.Borrowed
	refused error // why a namespace got no database
}

func (d *databases) create(ctx context.Context, name string) error {
	db, err := redisserver.Borrow(ctx, d.url, name)
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case errors.Is(err, errors.ErrUnsupported):
		d.refused = err
	case err != nil:
		return fmt.Errorf("redistest: find a logical database for this test: %w", err)
	default:
		d.byName[name] = db
	}
	return nil
}

func (d *databases) open(name string) (*redisserver.Borrowed, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if db := d.byName[name]; db != nil {
		return db, nil
	}
	return nil, fmt.Errorf("redistest: the test has no logical database of its own: %w", errors.ErrUnsupported)
}

func (d *databases) drop(ctx context.Context, name string) error {
	d.mu.Lock()
	db := d.byName[name]
	delete(d.byName, name)
	d.mu.Unlock()
	if db == nil {
		return nil
	}
	return failed("remove the test's keys", db.Return(ctx))
}

// optionsOf returns a worker's options for one namespace, dialled at addr.
func (d *databases) optionsOf(name, addr string) (*redis.Options, error) {
	o, err := redis.ParseURL(d.url)
	if err != nil {
		return nil, errors.New("redistest: the server's URL cannot be read (it is not shown, because it may contain a password)")
	}
	if db, err := d.open(name); err == nil {
		o.DB = db.Options().DB
	}
	o.Addr, o.TLSConfig = addr, nil // the proxy has to read what it breaks
	return o, nil
}
