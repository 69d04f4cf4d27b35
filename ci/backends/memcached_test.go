package backends

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/textproto"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bradfitz/gomemcache/memcache"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

func hashed(c scenarios.Call) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(c.Key()))) }

// memcachedClaims has the server's TTLs as its lease and its window.
type memcachedClaims struct {
	*memcache.Client
	flaw flaw
}

func memcachedWith(f flaw) func(addr string) scenarios.Store {
	return func(addr string) scenarios.Store { return openMemcached(addr, f) }
}

func openMemcached(addr string, f flaw) scenarios.ByClaim[string] {
	s := connectMemcached(addr)
	s.flaw = f
	return scenarios.ByClaim[string]{Lease: lease, TTL: window, ErrBusy: errBusy, Begin: s.begin, Complete: s.complete, Close: s.close, Contract: coarse}
}

// The clock of memcached counts seconds, and sometimes skips one.
var coarse = scenarios.Contract{Precision: 2 * time.Second}

func connectMemcached(addr string) memcachedClaims {
	client := memcache.New(addr)
	client.Timeout = 5 * time.Second
	return memcachedClaims{Client: client}
}

func (s memcachedClaims) close() { _ = s.Close() }

func (s memcachedClaims) begin(_ context.Context, c scenarios.Call) (string, bool, error) {
	write := s.Add
	if s.flaw == race {
		if _, err := s.Get(hashed(c)); !errors.Is(err, memcache.ErrCacheMiss) {
			return "", false, s.refusal(c)
		}
		write = s.Set
	}
	token := rand.Text()
	err := write(&memcache.Item{Key: hashed(c), Value: []byte(token), Expiration: int32(lease.Seconds())})
	if errors.Is(err, memcache.ErrNotStored) {
		return "", false, s.refusal(c)
	}
	if err != nil && s.flaw == cleansUp {
		_ = s.Delete(hashed(c))
	}
	return token, err == nil, err
}

// refusal returns nil only if the message is DONE.
func (s memcachedClaims) refusal(c scenarios.Call) error {
	item, err := s.Get(hashed(c))
	if err != nil || string(item.Value) == done {
		return err
	}
	return errBusy
}

func (s memcachedClaims) complete(_ context.Context, c scenarios.Call, token string) error {
	item, err := s.Get(hashed(c))
	if err != nil || string(item.Value) != token {
		return cmp.Or(err, errLost)
	}
	item.Value = []byte(done)
	item.Expiration = int32(window.Seconds())
	if s.flaw == takeover {
		return s.Set(item)
	}
	return s.CompareAndSwap(item)
}

// startMemcached lets the server choose its port, which it writes to a file.
func startMemcached(t *testing.T) scenarios.AnyServer {
	if _, err := exec.LookPath("memcached"); err != nil {
		t.Skip("memcached is not installed")
	}
	portFile := filepath.Join(t.TempDir(), "port")
	cmd := exec.CommandContext(t.Context(), "memcached", "-u", scenarios.Must(user.Current()).Username, "-l", "127.0.0.1", "-p", "-1", "-t", "1")
	cmd.Env = []string{"MEMCACHED_PORT_FILENAME=" + portFile}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	for range 1000 {
		text, _ := os.ReadFile(portFile)
		if port, isThere := strings.CutPrefix(strings.TrimSpace(string(text)), "TCP INET: "); isThere {
			addr := "127.0.0.1:" + port
			return scenarios.AnyServer{Addr: addr, Age: shortenTTL(t, addr)}
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatal("memcached has not started")
	return scenarios.AnyServer{}
}

func shortenTTL(t *testing.T, addr string) func(context.Context, scenarios.Call, time.Duration) error {
	var mu sync.Mutex
	server := scenarios.Must(textproto.Dial("tcp", addr))
	t.Cleanup(func() { _ = server.Close() })
	ask := func(command string) (string, error) {
		mu.Lock()
		defer mu.Unlock()
		if err := server.PrintfLine("%s", command); err != nil {
			return "", err
		}
		return server.ReadLine()
	}
	return func(_ context.Context, c scenarios.Call, by time.Duration) error {
		answer, err := ask("mg " + hashed(c) + " t")
		left, _ := strconv.Atoi(strings.TrimPrefix(answer, "HD t"))
		if left <= 0 { // there is no record, or it never expires
			return err
		}
		const expired = -1 // zero would mean never
		_, err = ask(fmt.Sprint("touch ", hashed(c), " ", cmp.Or(left-int(by.Seconds()), expired)))
		return err
	}
}

func TestWrongMemcachedStores(t *testing.T) {
	server := startMemcached(t)
	wantViolation(t, scenarios.OnServer(server, memcachedWith(race)), model.ExclusiveClaim)
	wantViolation(t, scenarios.OnServer(server, memcachedWith(takeover)), model.StaleClaimRefused, model.DoneStaysDone)
	wantViolation(t, scenarios.OnServer(server, memcachedWith(cleansUp)), model.ExclusiveClaim, model.NoEarlySteal, model.DoneStaysDone)
}

func TestPruneNeedsOwnServer(t *testing.T) {
	server := startMemcached(t)
	for _, server.IsOwn = range []bool{false, true} {
		var pruned atomic.Bool
		r := explore(t, scenarios.OnServer(server, func(addr string) scenarios.Store {
			s := openMemcached(addr, none)
			s.Prune = func(context.Context, time.Time) (int, error) {
				pruned.Store(true)
				return 0, nil
			}
			return s
		}), scenarios.Only(scenarios.Stepped), scenarios.Plans(5))
		saysSo := strings.Contains(strings.Join(r.Gaps, "\n"), "AnyServer.IsOwn")
		if pruned.Load() != server.IsOwn || saysSo == server.IsOwn {
			t.Errorf("IsOwn is %v: Prune was called: %v; the report says that it was not: %v", server.IsOwn, pruned.Load(), saysSo)
		}
	}
}

func TestOnServerRefusesBadInput(t *testing.T) {
	closed := scenarios.Must(net.Listen("tcp", "127.0.0.1:0"))
	_ = closed.Close()
	for addr, want := range map[string]string{
		closed.Addr().String():             "no server listens",
		"http://" + closed.Addr().String(): "has to be host:port",
		"":                                 "has to be host:port",
		startMemcached(t).Addr:             "set AnyServer.Age",
	} {
		h := scenarios.OnServer(scenarios.AnyServer{Addr: addr}, memcachedWith(none))
		if _, err := scenarios.Explore(t.Context(), h); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: the error is %v", addr, err)
		}
	}
}
