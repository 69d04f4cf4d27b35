package backend

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

// startMiniredis starts miniredis with a clock that only Advance moves. By default miniredis has two clocks: TIME runs,
// but keys never expire. A store that uses both would see them disagree.
func startMiniredis(reason string) (*Server, error) {
	m := miniredis.NewMiniRedis()
	password := rand.Text()
	m.RequireAuth(password)
	if err := m.StartAddr("127.0.0.1:0"); err != nil {
		return nil, fmt.Errorf("backend: miniredis: start: %w", err)
	}
	var mu sync.Mutex
	now := time.Now()
	m.SetTime(now)
	s := server.New("redis://:"+password+"@"+m.Addr()+"/0", func() error { m.Close(); return nil })
	s.Name, s.Kind, s.Addr = NameRedis, KindMiniredis, m.Addr()
	s.Version = "miniredis, which imitates Redis"
	s.Description = fmt.Sprintf("miniredis in process at %s, not a real Redis (%s)", m.Addr(), reason)
	s.Advance = func(_ context.Context, d time.Duration) error {
		if d < 0 {
			return fmt.Errorf("backend: miniredis: advance by %v: the clock only moves forward", d)
		}
		mu.Lock()
		defer mu.Unlock()
		now = now.Add(d)
		m.SetTime(now)
		m.FastForward(d)
		return nil
	}
	return s, nil
}

// Miniredis starts miniredis in this process, even if a real Redis is available. Only Advance moves its clock. It is
// convenient for fast tests, but does not prove that a store works on Redis.
func Miniredis(_ context.Context) (*Server, error) { return startMiniredis("requested by the caller") }
