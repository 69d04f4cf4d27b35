package handlertest

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// lookups knows the queries whose replies no worker can change, such as those for a price.
type lookups struct {
	mu        sync.Mutex
	unchanged []string        // the tables that a clean delivery leaves as they are
	writes    []string        // all statements so far that may write
	known     map[string]bool // by query
}

// findUnchangedTables compares checksums around a clean delivery, so that it also sees what triggers and foreign keys write.
func (s *suite) findUnchangedTables(ctx context.Context) error {
	p := planOf(s.story(""))
	return s.execute(ctx, plan.With(p, nil), s.quickly(), func(ctx context.Context, x *execution) error {
		before, err := x.Lane.Data.Checksums(ctx)
		if err != nil || len(before) == 0 {
			return err
		}
		for _, deliver := range p.Steps {
			if err := x.extend(ctx, deliver); err != nil {
				return err
			}
		}
		after, err := x.Lane.Data.Checksums(ctx)
		s.lookups.mu.Lock()
		defer s.lookups.mu.Unlock()
		s.lookups.unchanged, s.lookups.known = nil, nil
		for table, sum := range after {
			if before[table] == sum {
				s.lookups.unchanged = append(s.lookups.unchanged, strings.ToLower(table))
			}
		}
		return err
	})
}

func (l *lookups) note(r *proxy.Request) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r.Role == proxy.Statement && r.Protocol != proxy.Redis && !slices.Contains(l.writes, r.Text) {
		l.writes, l.known = append(l.writes, r.Text), nil
	}
}

// has reports whether a request only reads tables that nothing writes. A read of a view never counts. Nor does a read in a
// transaction, because it may take the snapshot.
func (l *lookups) has(r *proxy.Request) bool {
	if r.Role != proxy.Read || r.InTransaction || r.Protocol == proxy.Redis {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if isLookup, isKnown := l.known[r.Text]; isKnown {
		return isLookup
	}
	tables := statement.Sources(r.Text)
	isLookup := tables != nil && !slices.ContainsFunc(tables, func(table string) bool {
		isWritten := slices.ContainsFunc(l.writes, func(write string) bool { return statement.Mentions(write, table) })
		return isWritten || !slices.Contains(l.unchanged, table)
	})
	if l.known == nil {
		l.known = map[string]bool{}
	}
	l.known[r.Text] = isLookup
	return isLookup
}
