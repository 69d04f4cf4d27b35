package spec_test

import (
	"fmt"
	"strconv"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// correctStore keeps the contract and shares no code with the model. The fields of choices say what it does where
// the contract allows several answers.
type correctStore struct {
	choices
	model.Contract
	record    *stored
	lastToken int
	effects   map[string]int // number of rows by effect ID
	held      map[int]string // by handle: the token of its latest claim
}

type choices struct {
	lateRefused, completeChecksOwner, doneAgainErrs, doneAgainMoves bool
	extendKeepsLater, releaseEndsClaim, clampVisible                bool
	touchUpdated, hideToken, replayClears                           bool
	// bug is an index of bugs; 0 means none.
	bug int
}

type stored struct {
	model.Record
	nonce    string
	released bool
	doneBy   string // the token of the claim that completed it
}

// bugs lists what a broken store does wrong. TestBrokenStoreIsFound must find each one.
var bugs = []string{
	1: "claims one tick early", 2: "claims one tick late", 3: "attempts stay 1", 4: "stale claims complete",
	5: "prune removes UpdatedAt == before", 6: "prune leaves one tick more", 7: "prune removes expired claims", 8: "Complete on absent is ok",
	9: "a refused Begin prolongs the lease", 10: "DONE is claimed after the lease", 11: "the same token at a takeover",
	12: "a stale Extend prolongs", 13: "Extend returns a new lease and keeps the old one", 14: "a second commit writes again", 15: "commit writes nothing",
	16: "Complete is ok and does nothing", 17: "tokens start again after Prune", 18: "Release is ok and does nothing", 19: "Bury is ok and does nothing",
	20: "Replay loses the attempts", 21: "the nonce is forgotten", 22: "every nonce is the owner's", 23: "Complete keeps the claim's UpdatedAt",
	24: "a stale commit is refused and writes", 25: "the owner is refused in time", 26: "Begin fails now and then", 27: "prune removes DEAD",
}

func (s *correctStore) hasBug(n int) bool { return s.bug == n }

func (s *correctStore) token() string {
	if s.hasBug(17) && s.record == nil {
		s.lastToken = 0
	}
	s.lastToken++
	return strconv.Itoa(s.lastToken)
}

func (s *correctStore) begin(o *history.Operation, now time.Time) (model.Record, bool, error) {
	if s.hasBug(26) && now.Unix()%13 == 0 {
		return model.Record{}, false, fmt.Errorf("contention")
	}
	r := s.record
	switch {
	case r == nil:
		r = &stored{}
	case r.State == model.Dead, r.State == model.Done && !(s.hasBug(10) && now.Unix()%40 > 35):
		return s.answer(), false, nil
	case r.State == model.Processing && now.Before(s.end(r)):
		same := o.Nonce != "" && o.Nonce == r.nonce && !s.hasBug(21) || s.hasBug(22) && o.Nonce != ""
		if same && !(r.released && s.releaseEndsClaim) {
			s.held[o.Handle] = r.Token
			return r.Record, true, nil
		}
		if s.hasBug(9) {
			r.LeaseUntil = r.LeaseUntil.Add(sec)
		}
		return s.answer(), false, nil
	case s.MaxAttempts > 0 && r.Attempts >= s.MaxAttempts:
		r.State, r.LeaseUntil, r.Reason = model.Dead, time.Time{}, "attempts spent"
		return s.answer(), false, nil
	}
	token := r.Token
	if !s.hasBug(11) || token == "" {
		token = s.token()
	}
	attempts := r.Attempts + 1
	if s.hasBug(3) {
		attempts = 1
	}
	s.record = &stored{nonce: o.Nonce, Record: model.Record{State: model.Processing, Attempts: attempts,
		LeaseUntil: now.Add(o.Lease), UpdatedAt: now, Token: token}}
	s.held[o.Handle] = token
	return s.record.Record, true, nil
}

// end returns when a claim can be taken over.
func (s *correctStore) end(r *stored) time.Time {
	switch {
	case s.hasBug(1):
		return r.LeaseUntil.Add(-sec)
	case s.hasBug(2):
		return r.LeaseUntil.Add(sec)
	}
	return r.LeaseUntil
}

func (s *correctStore) answer() model.Record {
	r := s.record.Record
	if s.hideToken {
		r.Token, r.Reason = "", ""
	}
	return r
}

func (s *correctStore) finish(now time.Time, token string) {
	r := s.record
	r.State, r.LeaseUntil, r.doneBy, r.released = model.Done, time.Time{}, token, false
	if !s.hasBug(23) {
		r.UpdatedAt = now
	}
}

func (s *correctStore) complete(o *history.Operation, now time.Time) error {
	r := s.record
	switch {
	case r == nil && s.hasBug(8), s.hasBug(16):
		return nil
	case r == nil:
		return model.ErrNotFound
	case r.State == model.Dead:
		return model.ErrFenced
	case r.State == model.Done && s.doneAgainErrs:
		return model.ErrFenced
	case r.State == model.Done:
		if s.doneAgainMoves {
			r.UpdatedAt = now
		}
		return nil
	case s.completeChecksOwner && s.held[o.Handle] != r.Token, s.lateRefused && !now.Before(r.LeaseUntil):
		return model.ErrFenced
	}
	s.finish(now, r.Token)
	return nil
}

// mayUse returns an error unless the claim is current and, if the store insists on it, in time.
func (s *correctStore) mayUse(claim model.Record, now time.Time) error {
	r := s.record
	switch {
	case r == nil:
		return model.ErrNotFound
	case s.hasBug(4) && r.State == model.Processing:
		return nil
	case r.State != model.Processing || claim.Token != r.Token:
		return model.ErrFenced
	case s.lateRefused && !now.Before(r.LeaseUntil) || s.hasBug(25) && r.Attempts > 1:
		return model.ErrFenced
	}
	return nil
}

func (s *correctStore) completeClaim(o *history.Operation, claim model.Record, now time.Time) error {
	if s.record != nil && s.record.State == model.Done && s.record.doneBy == claim.Token {
		if s.hasBug(14) && o.Kind == model.CommitEffect {
			s.effects[o.Effect.ID]++
		}
		return nil
	}
	err := s.mayUse(claim, now)
	if o.Kind == model.CommitEffect && (err == nil && !s.hasBug(15) || err != nil && s.hasBug(24)) {
		s.effects[o.Effect.ID]++
	}
	if err == nil {
		s.finish(now, claim.Token)
	}
	return err
}

func (s *correctStore) keepClaim(o *history.Operation, claim model.Record, now time.Time) (model.Record, error) {
	r := s.record
	if s.hasBug(12) && o.Kind == model.Extend && r != nil && r.State == model.Processing {
		r.LeaseUntil = now.Add(o.Lease)
		return r.Record, nil
	}
	if o.Kind == model.Bury && r != nil && r.State == model.Dead && claim.Token == r.Token {
		return model.Record{}, nil
	}
	if err := s.mayUse(claim, now); err != nil {
		return model.Record{}, err
	}
	if s.touchUpdated {
		r.UpdatedAt = now
	}
	switch {
	case o.Kind == model.Extend:
		end := now.Add(o.Lease)
		if s.extendKeepsLater && r.LeaseUntil.After(end) {
			end = r.LeaseUntil
		}
		extended := r.Record
		extended.LeaseUntil = end
		if !s.hasBug(13) {
			r.LeaseUntil = end
		}
		return extended, nil
	case o.Kind == model.Bury && !s.hasBug(19):
		r.State, r.LeaseUntil, r.Reason = model.Dead, time.Time{}, o.Reason
	case o.Kind == model.Release && !s.hasBug(18):
		r.LeaseUntil, r.Reason, r.released = o.VisibleAt.Time(), o.Reason, true
		if s.clampVisible && r.LeaseUntil.Before(now) {
			r.LeaseUntil = now
		}
	}
	return model.Record{}, nil
}

func (s *correctStore) replay(now time.Time) error {
	r := s.record
	if r == nil || r.State != model.Dead {
		return model.ErrNotFound
	}
	r.State, r.LeaseUntil, r.nonce, r.Token = model.Processing, now, "", s.token()
	if s.replayClears {
		r.LeaseUntil, r.Reason = time.Time{}, ""
	}
	if s.hasBug(20) {
		r.Attempts = 0
	}
	return nil
}

func (s *correctStore) prune(before time.Time) int {
	r := s.record
	if r == nil {
		return 0
	}
	old := r.State == model.Done && r.UpdatedAt.Before(before)
	switch {
	case s.hasBug(5):
		old = r.State == model.Done && !r.UpdatedAt.After(before)
	case s.hasBug(6):
		old = r.State == model.Done && r.UpdatedAt.Before(before.Add(-sec))
	case s.hasBug(7):
		old = old || r.State == model.Processing && r.LeaseUntil.Before(before)
	case s.hasBug(27):
		old = old || r.State == model.Dead
	}
	if !old {
		return 0
	}
	s.record = nil
	return 1
}

// kept rounds a record's instants to the store's precision.
func (s *correctStore) kept(r model.Record) model.Record {
	r.LeaseUntil, r.UpdatedAt = r.LeaseUntil.Truncate(s.Precision), r.UpdatedAt.Truncate(s.Precision)
	return r
}

// call makes one call and records the answer.
func (s *correctStore) call(o *history.Operation, claim model.Record, now time.Time) {
	a := &o.Answer
	var err error
	switch o.Kind {
	case model.Begin, model.BeginAs:
		var r model.Record
		r, a.Yes, err = s.begin(o, now)
		a.SetRecord(s.kept(r))
	case model.Complete:
		err = s.complete(o, now)
	case model.CompleteClaim, model.CommitEffect:
		err = s.completeClaim(o, claim, now)
	case model.Release, model.Extend, model.Bury:
		var r model.Record
		r, err = s.keepClaim(o, claim, now)
		a.SetRecord(s.kept(r))
	case model.Replay:
		err = s.replay(now)
	case model.Prune:
		a.Count = s.prune(o.Before.Time())
	case model.Lookup:
		if a.Yes = s.record != nil; a.Yes {
			a.SetRecord(s.record.Record)
		}
	}
	if s.record != nil {
		s.record.Record = s.kept(s.record.Record)
	}
	a.Outcome = model.OutcomeOf(err)
	switch {
	case err == nil:
		return
	case err == model.ErrFenced:
		*a = history.Answer{Outcome: a.Outcome, Refusal: history.Fenced}
	case err == model.ErrNotFound:
		*a = history.Answer{Outcome: a.Outcome, Refusal: history.NotFound}
	default:
		*a = history.Answer{Outcome: a.Outcome, Refusal: history.Failed, Error: err.Error()}
	}
}
