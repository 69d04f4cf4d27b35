package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/internal/redisguard"
	"github.com/effectonce/effectonce/model"
)

const (
	defaultPartitions = 16
	maxPartitions     = 4096
	defaultPoolSize   = 16
	ioTimeout         = 5 * time.Second
)

// Options of a Store.
type Options struct {
	// Namespace separates this store's records from others on the same server. Required. It has 1 to 128 characters:
	// letters, digits and ._-:/@+=,#
	Namespace string
	// Partitions is the number of hash slots for the records. More partitions spread the load over more nodes of a
	// cluster. All workers of a namespace must use the same number. Default: 16.
	Partitions int

	// AllowEviction accepts a server that may evict records. A duplicate of an evicted message is handled again.
	AllowEviction bool
	// AllowLossOnCrash accepts a server without an append-only file. Its crash loses the latest records, and their committed effects.
	AllowLossOnCrash bool

	// Addr is a host:port to connect to instead of the one in the URL, such as a worker's proxy. Open uses it.
	Addr string
	// PoolSize is the maximum number of connections, and so of concurrent calls. Open uses it. Default: pool_size
	// of the URL, or 16.
	PoolSize int
	_        struct{}
}

// Store is a [model.Store] on Redis. It implements every optional interface of the model and is safe for concurrent
// use.
type Store struct {
	client     goredis.UniversalClient
	owned      bool
	namespace  string
	partitions string
	slots      []slot
	scripts    scripts
	guard      *redisguard.Guard
}

// New returns a Store that uses your client. You must close the client yourself. New does not connect; call
// [Store.Warm] before the first message.
//
// The client must not retry ([ErrRetries]). It must be a single-server client, or a cluster client that reads from
// masters. A Ring is refused, because it moves keys to other servers when one is down, and so forgets claims. Set
// ContextTimeoutEnabled; otherwise a call can outlive the deadline of its context, until ReadTimeout.
func New(client goredis.UniversalClient, o Options) (*Store, error) {
	if err := CheckClient(client); err != nil {
		return nil, fmt.Errorf("redis: new: %w", err)
	}
	if err := checkNamespace(o.Namespace); err != nil {
		return nil, fmt.Errorf("redis: new: %w", err)
	}
	o.Partitions = cmp.Or(o.Partitions, defaultPartitions)
	if o.Partitions < 0 || o.Partitions > maxPartitions {
		return nil, fmt.Errorf("redis: new: Partitions %d is not between 1 and %d", o.Partitions, maxPartitions)
	}
	return &Store{
		client:     client,
		namespace:  o.Namespace,
		partitions: strconv.Itoa(o.Partitions),
		slots:      newSlots(o.Namespace, o.Partitions),
		scripts:    newScripts(),
		guard:      &redisguard.Guard{AllowEviction: o.AllowEviction, AllowLossOnCrash: o.AllowLossOnCrash},
	}, nil
}

// Open connects to the server at url and returns a Store with its own client. url is redis://, rediss:// or unix://,
// with the options of go-redis; a max_retries above zero is refused. Errors never contain the password.
//
// A call ends at the deadline of its context. If a context is cancelled before, a call that already waits for its reply
// ends only at the read timeout: after 5 s, unless the URL sets another one.
//
// The client name is the namespace, because [Settled] finds the connections by it. If the server blocks CLIENT, the
// Store works without a name.
func Open(ctx context.Context, url string, o Options) (*Store, error) {
	settings, err := settingsFor(url, o)
	if err != nil {
		return nil, fmt.Errorf("redis: open: %w", err)
	}
	client := goredis.NewClient(settings)
	s, err := New(client, o)
	if err == nil {
		s.owned = true
	}
	return WarmOrClose(ctx, client, s, err)
}

// Close closes the client of a Store made by Open, and ends the calls that still wait. For a Store made by New it does
// nothing.
func (s *Store) Close() error {
	if !s.owned {
		return nil
	}
	return errs.Wrap("close", s.client.Close())
}

// Warm returns an error if the server may lose records; see the package doc. Then it stores the number of partitions, or returns
// an error if the namespace already has another number. It also loads the scripts, so that the first call is as fast as the others.
// It can be called repeatedly.
//
// On a full server Warm works for an existing namespace, so that a job can start and prune.
func (s *Store) Warm(ctx context.Context) error {
	if err := s.guard.Check(ctx, s.client); err != nil {
		return failed("warm", err)
	}
	layout := layoutKey(s.namespace)
	_, setErr := s.send(ctx, 1, "setnx", layout, s.partitions)
	full := goredis.HasErrorPrefix(setErr, "OOM ") // a full server refuses SETNX even if the key exists
	if setErr != nil && !full {
		return failed("warm", setErr)
	}
	reply, err := s.send(ctx, 1, "get", layout)
	if full && errors.Is(err, goredis.Nil) {
		err = setErr
	}
	if err != nil {
		return failed("warm", err)
	}
	if reply != s.partitions {
		return fmt.Errorf("redis: warm: namespace %s has %v partitions, not %s", s.namespace, reply, s.partitions)
	}
	if s.hasScripts(ctx) {
		return nil
	}
	for _, sc := range s.scripts.all() {
		if err := sc.Load(ctx, s.client); err != nil {
			return failed("warm", err)
		}
	}
	return nil
}

// ServerTime returns the time of the server, for the loop of package consume. On a cluster, all workers of a namespace ask the same
// master.
func (s *Store) ServerTime(ctx context.Context) (_ time.Time, err error) {
	const op = "server time"
	server := s.client
	if cluster, isCluster := server.(*goredis.ClusterClient); isCluster {
		server, err = cluster.MasterForKey(ctx, layoutKey(s.namespace))
		if err != nil {
			return time.Time{}, errs.Wrap(op, err)
		}
	}
	now, err := server.Time(ctx).Result()
	if redisguard.IsForbidden(err) {
		err = fmt.Errorf("%w: %w", errors.ErrUnsupported, err)
	}
	return now, errs.Wrap(op, err)
}

// Contract returns the facts about this store: increasing tokens, times in microseconds, the callers' clock. If your
// server can lose acknowledged writes in a crash, also set LosesOnCrash.
func Contract() model.Contract {
	return model.Contract{Precision: time.Microsecond, OrderedToken: true}
}
