package redistest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/backend/redisserver"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
	"github.com/effectonce/effectonce/scenarios/internal/database/redisguard"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
)

const envDatabase = "EFFECTONCE_REDIS_DATABASE"

// noRetries switches the retries of go-redis off. 0 would mean its default.
const noRetries = -1

// databases finds a logical database for each namespace. If it can, it borrows an empty one.
type databases struct {
	url      string
	addr     string            // for all clients: that of the guard, or of a private server
	guard    *redisguard.Guard // nil: the server is private
	times    ageing.Text
	forStore bool
	readOnly sync.Map // has the names of commands that passed checkReadOnly

	mu       sync.Mutex
	byName   map[string]*database
	logLines []string // for the test's log
}

type database struct {
	keys
	tenant
	collisions keyCollisions
	tracker    atomic.Pointer[changeTracker] // since the last save
	shared     bool                          // with other keys, so the kit neither ages nor restores it
	drop       func(context.Context) error
}

func newDatabases(ctx context.Context, url string, private bool) (*databases, error) {
	o, err := redis.ParseURL(url)
	if err != nil {
		return nil, errors.New("redistest: the server's URL cannot be read (it is not shown, because it may contain a password)")
	}
	secrets.Know(o.Username, o.Password)
	d := &databases{url: url, addr: o.Addr, times: ageing.NewText(), byName: map[string]*database{}}
	if private {
		return d, nil
	}
	chosen := strings.TrimSpace(os.Getenv(envDatabase))
	number, err := strconv.ParseUint(chosen, 10, 16)
	if chosen != "" && err != nil {
		return nil, fmt.Errorf("redistest: %s=%q: want the number of a logical database, such as 0", envDatabase, chosen)
	}
	if d.guard, err = redisguard.Open(ctx, o); err != nil {
		return nil, failed("use the existing server", err)
	}
	d.logLines = d.guard.Kept
	d.addr = d.guard.Addr()
	if chosen != "" {
		d.guard.Choose(int(number))
	}
	return d, nil
}

func (d *databases) close() error {
	if d.guard == nil {
		return nil
	}
	return failed("remove the test's keys", d.guard.Close(context.Background()))
}

func (d *databases) create(ctx context.Context, name string) error {
	open := d.openPrivate
	if d.guard != nil {
		open = d.openGuarded
	}
	db, err := open(ctx, name)
	if err != nil {
		return fmt.Errorf("redistest: find a logical database for this test: %w", err)
	}
	db.tenant = tenant{
		registry:     tenants,
		addr:         d.addr,
		number:       db.Client.Options().DB,
		maySelectAny: d.forStore,
		others:       map[int]*otherDatabase{},
	}
	db.register()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.byName[name] = db
	return nil
}

func (d *databases) openPrivate(ctx context.Context, name string) (*database, error) {
	borrowed, err := redisserver.Borrow(ctx, d.url, name)
	if errors.Is(err, errors.ErrUnsupported) {
		client := d.newClient(0)
		closeClient := func(context.Context) error { return client.Close() }
		return &database{keys: keys{Client: client}, shared: true, drop: closeClient}, nil
	}
	if err != nil {
		return nil, err
	}
	return &database{keys: keys{Client: borrowed.Client, mark: borrowed.Mark}, drop: borrowed.Return}, nil
}

func (d *databases) openGuarded(ctx context.Context, name string) (*database, error) {
	number, whyShared, err := d.guard.Enter(ctx, name)
	if err != nil {
		return nil, err
	}
	logLine := fmt.Sprintf("the test has used database %d, which was empty; %s chooses another one", number, envDatabase)
	if whyShared != "" {
		logLine = fmt.Sprintf("the test has shared database %d, without ageing or restoring it, because %s", number, whyShared)
	}
	d.mu.Lock()
	d.logLines = wording.AppendNew(d.logLines, logLine)
	d.mu.Unlock()
	client := d.newClient(number)
	db := &database{
		keys:   keys{Client: client, isGuarded: true},
		shared: whyShared != "",
		drop:   func(ctx context.Context) error { return errors.Join(client.Close(), d.guard.Leave(ctx, name)) },
	}
	if err := client.Ping(ctx).Err(); err != nil {
		return nil, errors.Join(fmt.Errorf("database %d: %w", number, err), db.drop(ctx))
	}
	return db, nil
}

func (d *databases) newClient(number int) *redis.Client {
	o := d.optionsOf("", d.addr)
	o.DB = number
	o.Protocol = 2
	o.MaxRetries = noRetries
	o.ContextTimeoutEnabled = true
	return redis.NewClient(o)
}

// find returns the database of a namespace, or nil, and how many other namespaces have the same logical database.
func (d *databases) find(name string) (db *database, neighbours int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	db = d.byName[name]
	if db == nil {
		return nil, 0
	}
	for _, other := range d.byName {
		if other != db && other.Client.Options().DB == db.Client.Options().DB {
			neighbours++
		}
	}
	return db, neighbours
}

func (d *databases) borrowed(name string) (*database, error) {
	if db, _ := d.find(name); db != nil && !db.shared {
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
	db.tracker.Load().close()
	return failed("remove the test's keys", errors.Join(db.unregister(), db.drop(ctx)))
}

// noBackoff lets go-redis retry at once. A fault lasts for a number of requests and not for a time, so a pause only slows the test.
const noBackoff = -1

func (d *databases) optionsOf(name, addr string) *redis.Options {
	o, _ := redis.ParseURL(d.url) // newDatabases has read it
	if db, _ := d.find(name); db != nil {
		o.DB = db.Client.Options().DB
	}
	o.Addr = addr
	o.MinRetryBackoff = cmp.Or(o.MinRetryBackoff, noBackoff)
	o.MaxRetryBackoff = cmp.Or(o.MaxRetryBackoff, noBackoff)
	return o
}
