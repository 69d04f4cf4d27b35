package dedup

import (
	"sync"
	"time"
)

// Memory is a message-dedup store whose entries end by themselves.
type Memory struct {
	mu   sync.Mutex
	ends map[string]time.Time
	ttl  time.Duration
}

func NewMemory(ttl time.Duration) *Memory { return &Memory{ends: map[string]time.Time{}, ttl: ttl} }

// Reserve reports whether the key was free.
func (m *Memory) Reserve(key string, now time.Time, lease time.Duration) (bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if now.Before(m.ends[key]) {
		return false, nil
	}
	m.ends[key] = now.Add(lease)
	return true, nil
}

// Confirm keeps the key for the whole dedup window.
func (m *Memory) Confirm(key string, now time.Time) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ends[key] = now.Add(m.ttl)
	return nil
}
