package dedup

import (
	"errors"
	"sync"
	"time"
)

var ErrReserved = errors.New("dedup: another worker has the message")

// Memory is a message-dedup store whose entries end by themselves.
type Memory struct {
	mu      sync.Mutex
	entries map[string]mark
	ttl     time.Duration
}

type mark struct {
	end    time.Time
	isDone bool
}

func NewMemory(ttl time.Duration) *Memory { return &Memory{entries: map[string]mark{}, ttl: ttl} }

// Reserve returns false without an error if the message is done.
func (m *Memory) Reserve(key string, now time.Time, lease time.Duration) (bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch old := m.entries[key]; {
	case !now.Before(old.end):
		m.entries[key] = mark{end: now.Add(lease)}
		return true, nil
	case old.isDone:
		return false, nil
	}
	return false, ErrReserved
}

// Confirm keeps the key for the whole dedup window.
func (m *Memory) Confirm(key string, now time.Time) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.entries[key] = mark{end: now.Add(m.ttl), isDone: true}
	return nil
}
