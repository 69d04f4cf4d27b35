package target_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

type threeMethods struct{ model.Store }

type byToken struct{ model.Store }

func (byToken) CompleteClaim(context.Context, string, string, string) error { return nil }

type onPointer struct{ model.Store }

func (*onPointer) CompleteClaim(context.Context, string, string, model.Record, time.Time) error {
	return nil
}

type onlyBuries struct{ model.Store }

func (onlyBuries) Bury(context.Context, string, string, model.Record, time.Time, string) error {
	return nil
}

func TestMethodThatAlmostFitsGetsNote(t *testing.T) {
	same := func(r model.Record) model.Record { return r }
	for _, c := range []struct {
		store model.Store
		want  string
	}{
		{threeMethods{}, ""},
		{&onPointer{}, ""},
		{adapters.From(threeMethods{}, same), ""},
		{byToken{}, "Fencer is not implemented: the method CompleteClaim is a func(context.Context, string, string, string) error, but must be"},
		{onPointer{}, "Fencer is not implemented: the method CompleteClaim needs a pointer"},
		{onlyBuries{}, "DeadLetterer is not implemented: there is a method Bury, but no Replay"},
		{threeMethods{adapters.From(&onPointer{}, same)}, "Fencer is not implemented: adapters.From hides the method CompleteClaim"},
	} {
		of := target.Target{Harness: &adapters.Harness{Open: func(context.Context, adapters.Env) (model.Store, error) { return c.store, nil }}}
		_, found, err := of.OpenHandle(t.Context(), adapters.Env{})
		notes := strings.Join(of.NearMisses(&found), "\n")
		if err != nil || !strings.HasPrefix(notes, c.want) || (notes == "") != (c.want == "") {
			t.Errorf("%T: the notes are %q, %v; want %q", c.store, notes, err, c.want)
		}
	}
}
