package scenarios

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
)

// AnyServer is a TCP server that the kit does not know, such as memcached or an emulator of DynamoDB. The kit writes only keys with a
// prefix of its own, leaves them there, and never stops the server.
type AnyServer struct {
	// Addr is its host:port.
	Addr string
	// Age makes the record of one message older by whole seconds, and does nothing if there is none. With it, a store on its own clock
	// or the server's keeps the times of production. It needs connections of its own, and has to be safe for concurrent use.
	Age func(ctx context.Context, c Call, by time.Duration) error
	// IsOwn says that nothing but this test has data on the server. Only then does the kit call Prune.
	IsOwn bool
	_     struct{}
}

const dialTimeout = 3 * time.Second

// OnServer is [Database.Store] for any server. open connects one worker to addr, which is the host:port of that worker's proxy.
// Turn the retries of the client off, and close it in the store's field Close.
func OnServer(s AnyServer, open func(addr string) Store) Harness {
	if open == nil {
		return unusable(errors.New("OnServer needs a function that opens the store"))
	}
	if host, _, err := net.SplitHostPort(s.Addr); err != nil || host == "" || strings.ContainsAny(s.Addr, "/@") {
		return unusable(errors.New(`AnyServer.Addr has to be host:port, such as "127.0.0.1:11211"`)) // a URL may hold a password
	}
	conn, err := net.DialTimeout("tcp", s.Addr, dialTimeout)
	if err != nil {
		return unusable(fmt.Errorf("no server listens at AnyServer.Addr: %w", err))
	}
	_ = conn.Close()
	messages := PerNamespace(func() *askedMessages { return new(askedMessages) })
	b := &harnessBuilder{
		Harness: Harness{Upstream: s.Addr, Drop: messages.Drop},
		server:  adapters.StoreServer{Shared: func(string) bool { return true }, Gaps: []string{"the kit has left its keys on the server"}},
	}
	b.open = func(env Env) (*storefuncs.Functions, error) {
		f, err := functionsOf(func() Store { return open(env.Addr) })
		if err != nil {
			return nil, err
		}
		f.IsOnAnyServer = true
		if f.Prune != nil && !s.IsOwn {
			f.Prune = nil
			f.Forever = f.TTL == 0
			f.SkipsPrune = true
		}
		if s.Age != nil {
			messages.Get(env.Namespace).watch(f)
		}
		return f, nil
	}
	if s.Age != nil {
		b.Data = []adapters.Data{{Age: func(ctx context.Context, namespace string, by time.Duration) error {
			return messages.Get(namespace).age(ctx, s, by)
		}}}
	}
	return b.harness()
}

type askedMessages struct{ keys sync.Map }

func (m *askedMessages) watch(f *storefuncs.Functions) {
	begin := f.Begin
	f.Begin = func(ctx context.Context, c storefuncs.Call) (any, bool, error) {
		m.keys.Store(model.Key{Consumer: c.Consumer, ID: c.ID}, true)
		return begin(ctx, c)
	}
}

func (m *askedMessages) age(ctx context.Context, s AnyServer, by time.Duration) error {
	if by == 0 {
		return nil
	}
	for found := range m.keys.Range {
		key := found.(model.Key)
		c := storefuncs.Call{Consumer: key.Consumer, ID: key.ID, Now: time.Now()}
		if err := s.Age(ctx, Call{c}, by); err != nil {
			return fmt.Errorf("AnyServer.Age: %w", err)
		}
	}
	return nil
}
