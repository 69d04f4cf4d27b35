package redisttl

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/internal/redisguard"
	"github.com/effectonce/effectonce/adapters/internal/storeerror"
	"github.com/effectonce/effectonce/adapters/redis"
	"github.com/effectonce/effectonce/model"
)

// maxKey limits the length of consumer and message ID together, in bytes. A longer key is probably a mistake.
const maxKey = 1 << 20

// Options of a Store.
type Options struct {
	// Namespace separates this store's records from others on the same server. Required. It has 1 to 128 characters:
	// letters, digits and ._-:/@+=,#
	Namespace string
	// Window is the dedup window: how long a DONE message is remembered after its completion. It must be longer than
	// the broker's longest redelivery, or a late duplicate is handled again. Minimum: 1ms. Default:
	// [model.DefaultWindow].
	Window time.Duration

	// AllowEviction accepts a server that may evict records. A duplicate of an evicted message is handled again.
	AllowEviction bool
	// AllowLossOnCrash accepts a server without an append-only file. After its crash, duplicates of the latest messages are handled again.
	AllowLossOnCrash bool

	// Addr is a host:port to connect to instead of the one in the URL, such as a worker's proxy. Open uses it.
	Addr string
	// PoolSize is the maximum number of connections. Open uses it. Default: pool_size of the URL, or 16.
	PoolSize int
	_        struct{}
}

// Store is a [model.Store] that keeps its records as expiring keys. It also implements Fencer, Extender, Releaser and
// Reader. It is safe for concurrent use. [Store.Complete] works only for claims that were made through the same Store,
// because it needs their tokens.
type Store struct {
	client  goredis.UniversalClient
	owned   bool
	prefix  string
	window  string // ms
	scripts scripts
	claims  claims
	guard   *redisguard.Guard
}

var (
	//go:embed complete.lua
	completeSource string
	//go:embed release.lua
	releaseSource string
	//go:embed extend.lua
	extendSource string
)

type scripts struct{ complete, release, extend redis.Script }

// New returns a Store that uses your client. You must close the client yourself, and it must fulfil the rules of
// [redis.New]. New does not connect. If you call [Store.Warm] first, the first calls are faster.
func New(client goredis.UniversalClient, o Options) (*Store, error) {
	if err := redis.CheckClient(client); err != nil {
		return nil, fmt.Errorf("redisttl: new: %w", err)
	}
	prefix, err := redis.Prefix(o.Namespace)
	if err != nil {
		return nil, fmt.Errorf("redisttl: new: %w", err)
	}
	o.Window = cmp.Or(o.Window, model.DefaultWindow)
	if o.Window < time.Millisecond {
		return nil, fmt.Errorf("redisttl: new: Window %v is shorter than 1ms", o.Window)
	}
	return &Store{
		client: client,
		prefix: prefix + "t:",
		window: milliseconds(o.Window),
		scripts: scripts{
			complete: redis.NewScript(completeSource),
			release:  redis.NewScript(releaseSource),
			extend:   redis.NewScript(extendSource),
		},
		claims: claims{held: make(map[string]held)},
		guard:  &redisguard.Guard{KeysExpire: true, AllowEviction: o.AllowEviction, AllowLossOnCrash: o.AllowLossOnCrash},
	}, nil
}

// Open connects to the server at url and returns a Store with its own client, made by [redis.NewClient]. [redis.Drop]
// and [redis.Settled] work for its namespace.
func Open(ctx context.Context, url string, o Options) (*Store, error) {
	client, err := redis.NewClient(url, redis.Options{Namespace: o.Namespace, Addr: o.Addr, PoolSize: o.PoolSize})
	if err != nil {
		return nil, fmt.Errorf("redisttl: open: %w", err)
	}
	client.Options().ClientName = "" // its OnConnect sets the name, too, and allows for a server that blocks CLIENT
	s, err := New(client, o)
	if err == nil {
		s.owned = true
	}
	return redis.WarmOrClose(ctx, client, s, err)
}

// Close closes the client of a Store made by Open. For a Store made by New it does nothing.
func (s *Store) Close() error {
	if !s.owned {
		return nil
	}
	return errs.Wrap("close", s.client.Close())
}

// Warm returns an error if the server may lose records; see the package doc. It also loads the scripts, so that the first call is as
// fast as the others. It can be called repeatedly.
func (s *Store) Warm(ctx context.Context) error {
	if err := s.guard.Check(ctx, s.client); err != nil {
		return failed("warm", err)
	}
	for _, script := range []redis.Script{s.scripts.complete, s.scripts.release, s.scripts.extend} {
		if err := script.Load(ctx, s.client); err != nil {
			return failed("warm", err)
		}
	}
	return nil
}

// Contract returns the facts about a Store. window is its dedup window (zero: [model.DefaultWindow]), and redelivery is
// the broker's longest redelivery (zero: [model.DefaultRedelivery]). If your server can lose acknowledged writes in a
// crash, also set LosesOnCrash.
func Contract(window, redelivery time.Duration) model.Contract {
	return model.Contract{
		Clock:         model.ServerClock,
		Precision:     time.Millisecond,
		MinLease:      time.Millisecond,
		Window:        window,
		Redelivery:    redelivery,
		Retention:     model.ByItself,
		LeaseIsRecord: true,
		NoTimes:       true,
		AcceptsKey:    AcceptsKey,
	}
}

// AcceptsKey returns an error if a Store refuses the key: one part is empty, or both together are longer than 1 MiB.
func AcceptsKey(consumer, messageID string) error {
	switch {
	case consumer == "":
		return errors.New("the consumer is empty")
	case messageID == "":
		return errors.New("the message id is empty")
	case len(consumer)+len(messageID) > maxKey:
		return errors.New("the consumer and the message id are longer than 1 MiB together")
	}
	return nil
}

// key returns the Redis key of a message.
func (s *Store) key(consumer, messageID string) string {
	return s.prefix + strconv.Itoa(len(consumer)) + ":" + consumer + messageID
}

// checkInput checks the arguments that every call has, before it uses the network. The store ignores now, but a zero
// now is a mistake of the caller.
func checkInput(ctx context.Context, op, consumer, messageID string, now time.Time) error {
	if err := checkKey(ctx, op, consumer, messageID); err != nil {
		return err
	}
	if now.IsZero() {
		return errs.Refused(op, "now is zero")
	}
	return nil
}

func checkKey(ctx context.Context, op, consumer, messageID string) error {
	if err := errs.CheckContext(ctx, op); err != nil {
		return err
	}
	if err := AcceptsKey(consumer, messageID); err != nil {
		return errs.Refused(op, err.Error())
	}
	return nil
}

func checkLease(op string, lease time.Duration) error {
	if lease < time.Millisecond {
		return errs.Refused(op, "the lease "+lease.String()+" is shorter than 1ms")
	}
	return nil
}

// milliseconds rounds up, so that a lease or a window is never shorter than requested.
func milliseconds(d time.Duration) string {
	ms := d.Milliseconds()
	if d > time.Duration(ms)*time.Millisecond {
		ms++
	}
	return strconv.FormatInt(ms, 10)
}

const errs storeerror.Package = "redisttl"

// failed names the operation, and marks the error with [model.NoEffect] if it proves that nothing changed.
func failed(op string, err error) error {
	if redis.Outcome(err) == model.NotApplied {
		return model.NoEffect(errs.Wrap(op, err))
	}
	return errs.Wrap(op, err)
}

// parse reads the value of a key.
func parse(text string) (model.Record, error) {
	kind, rest, _ := strings.Cut(text, ":")
	r := model.Record{Attempts: 1, Token: rest}
	switch kind {
	case "p":
		r.State = model.Processing
	case "d":
		r.State = model.Done
	case "r":
		r.State = model.Processing
		r.Token, r.Reason, _ = strings.Cut(rest, ":")
	default:
		return model.Record{}, errors.New("the key has a value that was not written by this store")
	}
	return r, nil
}
