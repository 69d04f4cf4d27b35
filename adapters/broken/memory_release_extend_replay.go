package broken

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Flaws of what an owner does with its claim before the work is done.
const (
	ReleasesByKey    Flaw = "releases-by-key"    // a stale owner releases the claim of its successor
	ReleaseOnlyNoted Flaw = "release-only-noted" // the reason is stored, but the lease does not end
	ExtendsByKey     Flaw = "extends-by-key"     // a stale owner extends the claim of its successor
	ExtendOnlyNoted  Flaw = "extend-only-noted"  // a heartbeat that does not change the lease
	ExtendsFromClaim Flaw = "extends-from-claim" // the new lease begins at the claim instead of now
	ChangedRows      Flaw = "changed-rows"       // "no row changed" is taken for a lost claim, but the lease was long enough already
	ExtendReopens    Flaw = "extend-reopens"     // a heartbeat after the completion writes PROCESSING again
)

// Flaws of the replay of a dead letter.
const (
	ReplayKeepsClaims Flaw = "replay-keeps-claims" // the token stays, so that the owner from before can complete
	ReplayStartsAgain Flaw = "replay-starts-again" // the attempts start again at 1
)

// checkOwner refuses a claim that is stale, finished or released.
func (m *Memory) checkOwner(r *row, claim model.Record) error {
	switch {
	case r == nil:
		return model.ErrNotFound
	case r.token != claim.Token, r.state != model.Processing, r.released:
		return model.ErrFenced
	}
	return nil
}

// Release ends a claim early.
func (m *Memory) Release(_ context.Context, consumer, id string, claim model.Record, now, visibleAt time.Time, reason string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.rows[messageKey(m.flaw, consumer, id)]
	switch {
	case r == nil:
		return model.ErrNotFound
	case r.state != model.Processing, r.token != claim.Token && m.flaw != ReleasesByKey:
		return model.ErrFenced
	}
	r.released, r.reason, r.nonce, r.updated = true, reason, "", now
	if m.flaw != ReleaseOnlyNoted {
		r.until = visibleAt
	}
	return nil
}

// Extend makes a lease longer, never shorter.
func (m *Memory) Extend(_ context.Context, consumer, id string, claim model.Record, now time.Time, lease time.Duration) (model.Record, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.rows[messageKey(m.flaw, consumer, id)]
	if r != nil {
		switch {
		case m.flaw == ExtendsByKey:
			claim.Token = r.token
		case m.flaw == ExtendReopens && r.state == model.Done && r.token == claim.Token:
			r.state = model.Processing
		}
	}
	if err := m.checkOwner(r, claim); err != nil {
		return model.Record{}, err
	}
	until := m.leaseUntil(now, lease)
	if m.flaw == ExtendsFromClaim {
		until = m.leaseUntil(r.claimed, lease)
	}
	switch later := until.After(r.until); {
	case later && m.flaw != ExtendOnlyNoted:
		r.until = until
	case !later && m.flaw == ChangedRows:
		return model.Record{}, model.ErrFenced
	}
	return r.record(), nil
}

// Bury makes a message DEAD.
func (m *Memory) Bury(_ context.Context, consumer, id string, claim model.Record, now time.Time, reason string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.rows[messageKey(m.flaw, consumer, id)]
	if r != nil && r.state == model.Dead && r.token == claim.Token {
		return nil
	}
	if err := m.checkOwner(r, claim); err != nil {
		return err
	}
	r.state, r.reason, r.updated, r.nonce = model.Dead, reason, now, ""
	return nil
}

// Replay makes a dead letter claimable again. Its new token is never handed out.
func (m *Memory) Replay(_ context.Context, consumer, id string, now time.Time) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.rows[messageKey(m.flaw, consumer, id)]
	switch {
	case r == nil:
		return model.ErrNotFound
	case r.state != model.Dead:
		return model.ErrRefused
	}
	if m.flaw != ReplayKeepsClaims {
		r.token = m.nextToken()
	}
	if m.flaw == ReplayStartsAgain {
		r.attempts = 0
	}
	r.state, r.reason, r.until, r.updated = model.Processing, "", now, now
	return nil
}
