package spec_test

import (
	"testing"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

func TestOperationOutcome(t *testing.T) {
	h := newHistory(model.Contract{}, calls(begin(0).claimed(1), begin(sec).not(processing(1, 30*sec, 0)), begin(sec).lost(), begin(sec).kept(), lookup().found(processing(1, 30*sec, 0))))
	pending := h.Operations[2]
	pending.Return, pending.Closed = 0, 77
	for _, c := range []struct {
		name           string
		o              history.Operation
		known, granted bool
		end            int64
	}{
		{"claimed", h.Operations[0], true, true, 2},
		{"not claimed", h.Operations[1], true, false, 4},
		{"lost", h.Operations[2], false, false, 0},
		{"pending, closed", pending, false, false, 77},
		{"certainly not arrived", h.Operations[3], true, false, 8},
		{"found", h.Operations[4], true, false, 10},
	} {
		if c.o.Known() != c.known || c.o.Granted() != c.granted || c.o.End() != c.end {
			t.Errorf("%s: known %v, granted %v, end %d", c.name, c.o.Known(), c.o.Granted(), c.o.End())
		}
	}
}

func TestAnswerKeepsRecord(t *testing.T) {
	for _, r := range []model.Record{
		{},
		{State: model.Processing, Attempts: 3, LeaseUntil: epoch.Time(), UpdatedAt: epoch.Time(), Token: "t", Reason: "r"},
		{State: model.Done, Result: []byte("x")},
		{State: model.Done, Result: []byte{}},
	} {
		var a history.Answer
		a.SetRecord(r)
		got := a.Record()
		if got.State != r.State || got.Attempts != r.Attempts || !got.LeaseUntil.Equal(r.LeaseUntil) || !got.UpdatedAt.Equal(r.UpdatedAt) ||
			got.Token != r.Token || got.Reason != r.Reason || string(got.Result) != string(r.Result) || (got.Result == nil) != (r.Result == nil) {
			t.Errorf("%+v came back as %+v", r, got)
		}
	}
}

func TestDifferentKeysPrintDifferently(t *testing.T) {
	seen := map[string]model.Key{}
	for _, consumer := range nasty {
		for _, id := range nasty {
			k := model.Key{Consumer: consumer, ID: id}
			if other, twice := seen[k.String()]; twice && other != k {
				t.Errorf("%q and %q print alike: %s", other, k, k)
			}
			seen[k.String()] = k
		}
	}
}
