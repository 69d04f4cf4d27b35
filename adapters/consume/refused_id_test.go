package consume_test

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/consume"
	"github.com/effectonce/effectonce/model"
)

func TestRefusedIDIsBuried(t *testing.T) {
	s, calls := openPostgres(t), 0
	l := newLoop(t, s.store, consume.Options{BuryAfter: 3})
	for id, quoted := range map[string]string{"\xff\x01key": `"\xff\x01key"`, "a\x00b": `"a\x00b"`, strings.Repeat("x", 1<<20): `"xxx`} {
		result, err := l.Deliver(t.Context(), id, counted(&calls, nil))
		want(t, result, err, model.ResultBuried, consume.ErrBuried, model.ErrRefused)
		result, err = l.Deliver(t.Context(), id, counted(&calls, nil))
		want(t, result, err, model.ResultBuried)

		record, _, err := s.store.Lookup(t.Context(), "billing", fmt.Sprintf("refused:%x", sha256.Sum256([]byte(id))))
		if err != nil || record.State != model.Dead || !strings.Contains(record.Reason, quoted) {
			t.Errorf("the record is %+v, error %v; want a dead letter that quotes %s", record, err, quoted)
		}
	}
	if calls != 0 {
		t.Errorf("%d handler calls without a claim", calls)
	}
}

func TestRefusedIDWithoutBuryAfterIsNotAcknowledged(t *testing.T) {
	result, err := newLoop(t, openPostgres(t).store, consume.Options{}).Deliver(t.Context(), "\xff", counted(new(int), nil))
	want(t, result, err, model.ResultInFlight, model.ErrRefused)
}

// The store refuses every message of this consumer. Burying them would drain the queue.
func TestRefusedConsumerBuriesNothing(t *testing.T) {
	l, err := consume.New(openPostgres(t).store, "\xff", consume.Options{BuryAfter: 1})
	must(t, err)
	result, err := l.Deliver(t.Context(), "m", counted(new(int), nil))
	want(t, result, err, model.ResultInFlight, model.ErrRefused)
	wantNot(t, err, consume.ErrBuried)
}

func TestRefusedNonceBuriesNothing(t *testing.T) {
	s := newFakeStore()
	s.disturb = at("begin-as", 0, model.ErrRefused, nil)
	result, err := newLoop(t, s, consume.Options{BuryAfter: 1}).Deliver(t.Context(), "m", counted(new(int), nil))
	want(t, result, err, model.ResultInFlight, model.ErrRefused)
}

func TestMisusedAgainBuriesNothing(t *testing.T) {
	s := newFakeStore()
	s.disturb = at("begin-as", 1, nil, errLink)
	_, err := newLoop(t, s, consume.Options{BuryAfter: 1}).Deliver(t.Context(), "m", counted(new(int), nil))
	again, _ := consume.Again(err)
	result, err := again.Deliver(t.Context(), "other", counted(new(int), nil))
	want(t, result, err, model.ResultInFlight, model.ErrRefused)
}
