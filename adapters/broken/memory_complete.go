package broken

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Flaws of a completion.
const (
	DoneForgotten      Flaw = "done-forgotten"      // a completion deletes the record
	StaleOwnerAccepted Flaw = "late-owner-accepted" // the update names the message instead of the claim
	EffectTwice        Flaw = "effect-twice"        // the effect is written before the claim is checked
	LocksTwice         Flaw = "locks-twice"         // the error path locks the mutex again, and never returns
)

// Flaws of a store that keeps a result with the DONE record.
const (
	ResultIsText   Flaw = "result-is-text"    // bytes that are no valid UTF-8 are replaced
	ResultCut      Flaw = "result-cut"        // the column holds 64 KiB
	ResultNotKept  Flaw = "result-not-kept"   // "0" and "null" are stored as no result
	NoResultNoDone Flaw = "no-result-no-done" // a record with an empty result is taken for an unfinished one
)

const resultColumnSize = 64 << 10

var errUnknownMessage = errors.New("unknown message")

// Complete completes by key.
func (m *Memory) Complete(_ context.Context, consumer, id string, now time.Time) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	key := messageKey(m.flaw, consumer, id)
	r := m.rows[key]
	if r == nil {
		if m.flaw == LocksTwice {
			m.mu.Lock()
		}
		return errUnknownMessage
	}
	if r.state == model.Dead {
		return model.ErrFenced
	}
	m.finish(key, r, now)
	return nil
}

// CompleteClaim completes by claim.
func (m *Memory) CompleteClaim(_ context.Context, consumer, id string, claim model.Record, now time.Time) error {
	return m.completeClaim(consumer, id, claim, now, func(*row) {})
}

// CommitEffect writes the effect together with DONE.
func (m *Memory) CommitEffect(_ context.Context, consumer, id string, claim model.Record, now time.Time, effect model.Effect) error {
	if m.flaw == amountIsChecked && effect.Amount < 0 {
		return errNotPositive
	}
	write := func(*row) {
		if e, written := m.committed(effect); written {
			m.applied = append(m.applied, model.Applied{Consumer: consumer, MessageID: id, Effect: e})
		}
	}
	if m.flaw == EffectTwice {
		m.mu.Lock()
		write(nil)
		m.mu.Unlock()
		write = func(*row) {}
	}
	return m.completeClaim(consumer, id, claim, now, write)
}

// CompleteResult completes by claim and keeps the result.
func (m *Memory) CompleteResult(_ context.Context, consumer, id string, claim model.Record, now time.Time, result []byte) error {
	return m.completeClaim(consumer, id, claim, now, func(r *row) { r.result, r.hasResult = m.storedResult(result), true })
}

// completeClaim calls first before the record becomes DONE, but only for its first completion.
func (m *Memory) completeClaim(consumer, id string, claim model.Record, now time.Time, first func(*row)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	key := messageKey(m.flaw, consumer, id)
	r := m.rows[key]
	switch {
	case r == nil:
		return model.ErrNotFound
	case m.flaw == StaleOwnerAccepted:
	case !m.isCurrent(r, claim.Token), r.state == model.Dead:
		return model.ErrFenced
	}
	if r.state != model.Done {
		first(r)
	}
	m.finish(key, r, now)
	return nil
}

func (m *Memory) finish(key string, r *row, now time.Time) {
	if m.flaw == DoneForgotten {
		delete(m.rows, key)
		return
	}
	if r.state != model.Done {
		r.state, r.updated = model.Done, now
	}
	if m.flaw == MarkOutlivesRecord {
		m.doneMarks[key] = r.record()
	}
}

func (m *Memory) storedResult(result []byte) []byte {
	switch {
	case m.flaw == ResultIsText:
		return []byte(strings.ToValidUTF8(string(result), "\ufffd"))
	case m.flaw == ResultCut:
		result = result[:min(len(result), resultColumnSize)]
	case m.flaw == emptyIsNull && len(result) == 0:
		return nil
	case m.flaw == ResultNotKept && slices.Contains([]string{"0", "null"}, string(result)):
		return nil
	}
	return slices.Clone(result)
}

// seemsUnfinished reports whether Begin overlooks that a record is DONE.
func (m *Memory) seemsUnfinished(r *row) bool {
	return m.flaw == NoResultNoDone && r.hasResult && len(r.result) == 0
}
