package broken

import (
	"context"
	"runtime"
	"strconv"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Flaws of a claim and its lease.
const (
	ClaimsAlways        Flaw = "claims-always"          // every Begin is granted
	LeaseOfTheWindow    Flaw = "lease-of-the-window"    // the lease is as long as the dedup window
	LeaseOfAMillisecond Flaw = "lease-of-a-millisecond" // the unit of the lease is wrong by a factor of 1000
	LeaseByTheWall      Flaw = "lease-by-the-wall"      // the lease is added to a city's wall time, which jumps in spring and autumn
	WallTime            Flaw = "wall-time"              // instants are kept without their time zone
	MachineClock        Flaw = "machine-clock"          // the lease is the caller's time, but it is compared with the machine's clock
	BuriedTakenOver     Flaw = "buried-taken-over"      // Begin grants a DEAD message
	RebeginsByName      Flaw = "rebegins-by-name"       // a delivery is recognized by its consumer's name instead of its nonce
	RebeginsCount       Flaw = "rebegins-count"         // a delivery that asks for its own claim again counts as another attempt
)

// Flaws of a takeover.
const (
	TakeoverTooLate    Flaw = "takeover-too-late"    // > instead of >=
	TakeoverTooEarly   Flaw = "takeover-too-early"   // instants are compared in whole seconds
	AttemptsNotCounted Flaw = "attempts-not-counted" // a takeover forgets the earlier attempts
	DoneTakenOver      Flaw = "done-taken-over"      // a DONE record is taken over when its old lease ends
	FencedByAttempts   Flaw = "fenced-by-attempts"   // the token is the number of attempts, which starts again after a prune
)

// Races between the two steps of a claim. Only concurrent calls show them.
const (
	ChecksThenActs   Flaw = "checks-then-acts"   // reads the record, unlocks, and claims
	ChecksThenLocks  Flaw = "checks-then-locks"  // the same with a gap of a few nanoseconds
	TakesOverBlindly Flaw = "takes-over-blindly" // reads an expired claim, unlocks, and overwrites whatever is there by then
)

const wallClock = "2006-01-02 15:04:05.999999999" // a layout without zone

func (m *Memory) leaseUntil(now time.Time, lease time.Duration) time.Time {
	switch m.flaw {
	case LeaseOfTheWindow:
		lease = model.DefaultWindow
	case LeaseOfAMillisecond:
		lease /= 1000
	case LeaseByTheWall:
		wall, _ := time.Parse(wallClock, now.In(m.city).Format(wallClock))
		until, _ := time.ParseInLocation(wallClock, wall.Add(lease).Format(wallClock), m.city)
		return until
	}
	return now.Add(lease)
}

func (m *Memory) leaseIsOver(r *row, now time.Time) bool {
	switch m.flaw {
	case TakeoverTooLate:
		return now.After(r.until)
	case TakeoverTooEarly:
		return now.Unix() >= r.until.Unix()
	case WallTime:
		until, _ := time.Parse(wallClock, r.until.Format(wallClock)) // as a column without time zone returns it
		wall, _ := time.Parse(wallClock, now.Format(wallClock))
		return !wall.Before(until)
	case MachineClock:
		return !time.Now().Before(r.until)
	}
	return !now.Before(r.until)
}

// Begin claims a message.
func (m *Memory) Begin(_ context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	return m.begin(consumer, id, "", now, lease)
}

// BeginAs claims a message for one delivery, which the nonce names. The same delivery gets its live claim again.
func (m *Memory) BeginAs(_ context.Context, consumer, id, nonce string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	if m.flaw == RebeginsByName && nonce != "" {
		nonce = consumer
	}
	return m.begin(consumer, id, nonce, now, lease)
}

func (m *Memory) begin(consumer, id, nonce string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	key := messageKey(m.flaw, consumer, id)
	r, falsePositive := m.find(key)
	if falsePositive || r == nil && m.flaw == oldIDsAreDone && key < m.lastPruned {
		return model.Record{State: model.Done, Attempts: 1}, false, nil
	}
	if m.claimsInTwoSteps(r, now) {
		r = m.letOthersIn(key, r)
	}
	switch {
	case r == nil && m.doneMarks[key].State == model.Done:
		return m.doneMarks[key], false, nil
	case r == nil:
		r = &row{attempts: 1}
		m.rows[key] = r
	case m.flaw == ClaimsAlways:
	case r.state == model.Done && !(m.flaw == DoneTakenOver && m.leaseIsOver(r, now)) && !m.seemsUnfinished(r):
		return r.record(), false, nil
	case m.isDead(r):
		return r.record(), false, nil
	case r.state == model.Processing && !m.leaseIsOver(r, now):
		return r.record(), m.isOwnDelivery(r, nonce), nil
	case m.flaw != AttemptsNotCounted:
		r.attempts++
	}
	r.state, r.token = model.Processing, m.nextToken()
	if m.flaw == FencedByAttempts {
		r.token = strconv.Itoa(r.attempts)
	}
	r.claimed, r.updated, r.until = now, now, m.leaseUntil(now, lease)
	r.nonce, r.released, r.reason, r.result, r.hasResult = nonce, false, "", nil, false
	return r.record(), true, nil
}

func (m *Memory) claimsInTwoSteps(r *row, now time.Time) bool {
	switch m.flaw {
	case ChecksThenActs, ChecksThenLocks:
		return true
	case TakesOverBlindly:
		return r != nil && r.state == model.Processing && m.leaseIsOver(r, now)
	}
	return false
}

// letOthersIn unlocks for a moment and then writes back what the caller had read.
func (m *Memory) letOthersIn(key string, r *row) *row {
	if r != nil {
		snapshot := *r
		r = &snapshot
	}
	m.mu.Unlock()
	if m.flaw != ChecksThenLocks {
		runtime.Gosched()
	}
	m.mu.Lock()
	if r != nil {
		m.rows[key] = r
	}
	return r
}

// isOwnDelivery reports whether the delivery that holds a live claim asks for it again.
func (m *Memory) isOwnDelivery(r *row, nonce string) bool {
	own := m.sameNonce(r, nonce)
	if own && m.flaw == RebeginsCount {
		r.attempts++ // the caller has the record from before
	}
	return own
}
