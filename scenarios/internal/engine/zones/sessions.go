package zones

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/effectonce/effectonce/chaos/proxy"
)

// The kit sets a zone as a server's default does. A client overrides that if it names a zone at its login, as pgjdbc does, or sets
// one later. The workers' proxies follow the zone of each session, so they know whether a probe has had its zone.

// sessions has the proxies of the probe that runs.
type sessions struct {
	mu        sync.Mutex
	isProbing bool
	proxies   []*proxy.Proxy
}

type sessionsKey struct{}

// WithSessions returns the context of a test, in which [Watch] works.
func WithSessions(ctx context.Context) context.Context {
	return context.WithValue(ctx, sessionsKey{}, new(sessions))
}

// Watch takes the proxies of workers. It ignores them unless a probe runs.
func Watch(ctx context.Context, proxies ...*proxy.Proxy) {
	s, isInTest := ctx.Value(sessionsKey{}).(*sessions)
	if !isInTest {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isProbing {
		s.proxies = append(s.proxies, proxies...)
	}
}

// setProbing returns the proxies since its last call.
func (s *sessions) setProbing(isProbing bool) (watched []*proxy.Proxy) {
	s.mu.Lock()
	defer s.mu.Unlock()
	watched = s.proxies
	s.proxies = nil
	s.isProbing = isProbing
	return watched
}

// ownZone is the error of a probe whose sessions had another zone.
type ownZone string

func (z ownZone) Error() string { return fmt.Sprintf("your client sets the zone %q itself", string(z)) }

func withSessionsChecked(ctx context.Context, probe Probe) Probe {
	s, isInTest := ctx.Value(sessionsKey{}).(*sessions)
	if !isInTest {
		return probe
	}
	return func(offset string) (wrong string, err error) {
		s.setProbing(true)
		wrong, err = probe(offset)
		for _, p := range s.setProbing(false) {
			if zone := p.TimeZone(); zone != "" && !isNameOf(zone, offset) {
				return "", ownZone(strings.Trim(zone, "'"))
			}
		}
		return wrong, err
	}
}

// isNameOf reports whether a session's zone is the one that the kit gives to Postgres or MariaDB for an offset.
func isNameOf(zone, offset string) bool {
	return zone == NameInPostgres(offset) || zone == "'"+offset+"'"
}

// NameInPostgres writes an offset as POSIX does, with plus for the west.
func NameInPostgres(offset string) string {
	return "UTC" + strings.NewReplacer("+", "-", "-", "+").Replace(offset)
}
