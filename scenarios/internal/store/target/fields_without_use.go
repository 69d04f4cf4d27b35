package target

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"reflect"
	"syscall"

	"github.com/effectonce/effectonce/model"
)

// validateUse returns an error if a field of the harness is set, but would have no use without another one. The user
// would believe that the kit tests something.
func (t Target) validateUse() error {
	for _, f := range []struct {
		set   bool
		field string
		lacks bool
		other string
	}{
		{!reflect.ValueOf(t.Server).IsZero(), "Server", t.Upstream == "" && !t.reopens(),
			"Upstream is not: set it to the host:port of that server; an embedded store sets only Restart, and Stop or Kill"},
		{len(t.MoreUpstreams) > 0, "MoreUpstreams", t.OpenHandler == nil && t.Loop == nil, "OpenHandler is not, and only a handler or a consume loop can have several servers"},
		{len(t.MoreUpstreams) > 0, "MoreUpstreams", t.Upstream == "", "Upstream is not: set it to the first of the servers"},
		{t.Control != nil, "Control", t.Upstream == "", "Upstream is not: set it to the host:port of the server"},
		{t.Settled != nil, "Settled", t.Upstream == "", "Upstream is not: set it to the host:port of the server"},
		{t.Advance != nil, "Advance", t.Contract.Clock != model.ServerClock, "Contract.Clock is not ServerClock, so the store would ignore that clock"},
		{t.ExternalSystem != nil, "ExternalSystem", t.Effects == nil, "Effects is not, so nothing can count the external effects"},
	} {
		if f.set && f.lacks {
			return fmt.Errorf("%s is set, but %s", f.field, f.other)
		}
	}
	return t.validateOutcome()
}

// reopens reports whether Server has what an embedded store needs, and nothing else.
func (t Target) reopens() bool {
	s, rest := t.Server, t.Server
	rest.Kill, rest.Stop, rest.Restart = nil, nil, nil
	return s.Restart != nil && (s.Stop != nil || s.Kill != nil) && reflect.ValueOf(rest).IsZero() && t.OpenHandler == nil && t.Loop == nil
}

// validateOutcome refuses an Outcome that takes every error for a success, or every broken connection for a proof that
// nothing changed. The kit would then accuse a correct store.
func (t Target) validateOutcome() error {
	if t.Outcome == nil {
		return nil
	}
	ok, proved := 0, 0
	broken := []error{
		context.DeadlineExceeded, io.EOF, io.ErrUnexpectedEOF,
		&net.OpError{Op: "read", Net: "tcp", Err: syscall.ECONNRESET}, errors.New("connection reset by peer"),
	}
	for _, err := range broken {
		switch t.Outcome(err) {
		case model.OK:
			ok++
		case model.NotApplied:
			proved++
		}
	}
	switch {
	case ok == len(broken):
		return errors.New("Outcome returns OK for every error; return model.OutcomeOf(err) for the errors that it does not know")
	case t.Upstream != "" && ok+proved == len(broken):
		return errors.New("Outcome returns NotApplied even for a connection that broke, but the server may have done the work before; return model.OutcomeOf(err) for such errors")
	}
	return nil
}
