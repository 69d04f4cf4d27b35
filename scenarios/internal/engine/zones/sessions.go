package zones

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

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
type ownZone struct{ zone, insteadOf string }

func (z ownZone) Error() string { return fmt.Sprintf("your client sets the zone %q itself", z.zone) }

// withSessionsChecked doubts only a probe that finds nothing. Whatever a probe finds, controls show whether the zone has caused it.
func withSessionsChecked(ctx context.Context, probe Probe) Probe {
	s, isInTest := ctx.Value(sessionsKey{}).(*sessions)
	if !isInTest {
		return probe
	}
	return func(offset string) (wrong string, err error) {
		s.setProbing(true)
		wrong, err = probe(offset)
		for _, p := range s.setProbing(false) {
			zone := p.TimeZone()
			if wrong == "" && zone != "" && !hasOffset(zone, offset) {
				return "", ownZone{zone: strings.Trim(zone, "'"), insteadOf: offset}
			}
		}
		return wrong, err
	}
}

// hasOffset reports whether the zone of a session has an offset today. MariaDB's zones have quotes.
func hasOffset(zone, offset string) bool {
	if zone == NameInPostgres(offset) || zone == "'"+offset+"'" {
		return true
	}
	location, err := time.LoadLocation(strings.Trim(zone, "'"))
	return err == nil && time.Now().In(location).Format("-07:00") == offset
}

// NameInPostgres returns a zone that always has this offset. Code may load the zone of its session by name, so whole hours get a name
// of the tz database. Both forms have plus for the west, as POSIX has.
func NameInPostgres(offset string) string {
	flipped := strings.NewReplacer("+", "-", "-", "+").Replace(offset)
	hours, err := strconv.Atoi(strings.TrimSuffix(flipped, ":00"))
	switch {
	case err != nil:
		return "UTC" + flipped
	case hours == 0:
		return "Etc/UTC"
	}
	return fmt.Sprintf("Etc/GMT%+d", hours)
}
