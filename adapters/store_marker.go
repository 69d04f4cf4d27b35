package adapters

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Marker is a store whose single call checks and marks a message, as SET NX does. The work follows the mark, so a crash loses the
// message: the test has to accept the risk CrashBlocksMessage. The other fields are those of [ByClaim].
//
// Set Mark, and one of Prune, TTL and Forever.
type Marker struct {
	// Mark returns true to the first caller alone. For a duplicate it returns false, or ErrDone.
	Mark func(ctx context.Context, c Call) (isNew bool, err error)
	// Release removes the mark after the work has failed.
	Release func(ctx context.Context, c Call) error
	ErrDone error

	Prune   func(ctx context.Context, before time.Time) (int, error)
	TTL     time.Duration
	Forever bool
	Cap     int

	Close    func()
	Contract model.Contract
	_        struct{}
}

func (s Marker) functions() (*functions, error) {
	f := &functions{
		kind:     kindMarker,
		begin:    withoutClaim(s.Mark),
		prune:    s.Prune,
		close:    s.Close,
		errDone:  s.ErrDone,
		ttl:      s.TTL,
		cap:      s.Cap,
		contract: s.Contract,
		forever:  s.Forever,
	}
	if s.Release != nil {
		f.setReleaseByKey(s.Release)
	}
	return f, f.validate()
}
