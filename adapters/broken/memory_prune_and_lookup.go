package broken

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Flaws of a prune.
const (
	PruneTakesClaims   Flaw = "prune-takes-claims"   // removes every old record, live claims included
	PruneTakesTheDead  Flaw = "prune-takes-the-dead" // removes every old record that is not PROCESSING
	PruneByClaimTime   Flaw = "prune-by-claim-time"  // the dedup window begins at the claim instead of the completion
	PruneAtTheCutOff   Flaw = "prune-at-the-cut-off" // <= instead of <
	PruneCountsAll     Flaw = "prune-counts-all"     // the returned number includes the records that stay
	NeverPruned        Flaw = "never-pruned"         // looks for a state that the store never writes
	MarkOutlivesRecord Flaw = "mark-outlives-record" // DONE is kept in two maps, and only one is pruned
	oldIDsAreDone      Flaw = "old-ids-are-done"     // a message whose id lies before a pruned one counts as handled
)

// Flaws of a cache in front of the records. It is never invalidated.
const (
	ReadsFromCache Flaw = "reads-from-cache" // keeps every record that Lookup has read
	DoneFromCache  Flaw = "done-from-cache"  // keeps the DONE ones
)

// Prune removes old DONE records.
func (m *Memory) Prune(_ context.Context, before time.Time) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	removed := 0
	if m.flaw == PruneCountsAll {
		removed = len(m.rows)
	}
	for key, r := range m.rows {
		if m.isOld(r, before) && (m.PruneLimit == 0 || removed < m.PruneLimit) {
			delete(m.rows, key)
			removed++
			m.lastPruned = max(m.lastPruned, key)
		}
	}
	m.rebuildFilter()
	return removed, nil
}

func (m *Memory) isOld(r *row, before time.Time) bool {
	switch m.flaw {
	case PruneTakesClaims:
		return r.updated.Before(before)
	case PruneByClaimTime:
		return r.state == model.Done && r.claimed.Before(before)
	case NeverPruned:
		return r.state == "COMPLETED"
	case PruneAtTheCutOff:
		return r.state == model.Done && !r.updated.After(before)
	case PruneTakesTheDead:
		return r.state != model.Processing && r.updated.Before(before)
	}
	return r.state == model.Done && r.updated.Before(before)
}

// Lookup reads a record.
func (m *Memory) Lookup(_ context.Context, consumer, id string) (model.Record, bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	key := messageKey(m.flaw, consumer, id)
	if record, cached := m.cache[key]; cached {
		return record, true, nil
	}
	r := m.rows[key]
	if r == nil {
		return model.Record{}, false, nil
	}
	if m.flaw == ReadsFromCache || m.flaw == DoneFromCache && r.state == model.Done {
		m.cache[key] = r.record()
	}
	return r.record(), true, nil
}
