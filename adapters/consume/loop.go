package consume

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Capabilities says which optional interfaces the store implements.
type Capabilities struct {
	Rebeginner, Fencer, EffectCommitter, ResultKeeper, Extender, Releaser, DeadLetterer, ServerClock bool
}

// String returns the names of the implemented interfaces, or "none".
func (c Capabilities) String() string {
	var names []string
	for _, one := range []struct {
		has  bool
		name string
	}{
		{c.Rebeginner, "Rebeginner"}, {c.Fencer, "Fencer"}, {c.EffectCommitter, "EffectCommitter"},
		{c.ResultKeeper, "ResultKeeper"}, {c.Extender, "Extender"}, {c.Releaser, "Releaser"},
		{c.DeadLetterer, "DeadLetterer"}, {c.ServerClock, "ServerClock"},
	} {
		if one.has {
			names = append(names, one.name)
		}
	}
	if names == nil {
		return "none"
	}
	return strings.Join(names, ", ")
}

// Loop handles the messages of one consumer. It is safe for concurrent use. Several loops, also in several processes,
// can serve the same consumer.
type Loop struct {
	store    model.Store
	consumer string
	options  Options
	clock    *clock
	again    *unknownBegin // set in a loop that Again returned

	// The store's optional interfaces; nil if not implemented.
	rebeginner model.Rebeginner
	fencer     model.Fencer
	committer  model.EffectCommitter
	keeper     model.ResultKeeper
	extender   model.Extender
	releaser   model.Releaser
	burier     model.DeadLetterer
}

// New returns the loop of one consumer. consumer is part of every key in the store, so keep its name the same across
// restarts and releases. If the store lacks an interface that an option needs, the error is [errors.ErrUnsupported].
//
// New reads the time of a [ServerClock], for at most 2 s. If the server is down, the deliveries try again.
func New(store model.Store, consumer string, options Options) (*Loop, error) {
	switch {
	case store == nil:
		return nil, errors.New("consume: new: the store is nil")
	case consumer == "":
		return nil, fmt.Errorf("consume: new: the consumer is empty: %w", model.ErrRefused)
	}
	l := &Loop{store: store, consumer: consumer, options: options}
	l.rebeginner, _ = store.(model.Rebeginner)
	l.fencer, _ = store.(model.Fencer)
	l.committer, _ = store.(model.EffectCommitter)
	l.keeper, _ = store.(model.ResultKeeper)
	l.extender, _ = store.(model.Extender)
	l.releaser, _ = store.(model.Releaser)
	l.burier, _ = store.(model.DeadLetterer)
	if err := l.applyDefaults(); err != nil {
		return nil, fmt.Errorf("consume: new: %w", err)
	}
	l.clock = &clock{wall: options.Now}
	if options.Now == nil {
		l.clock.wall = time.Now
		l.clock.server, _ = store.(ServerClock)
	}
	l.clock.sync(context.Background())
	return l, nil
}

// Capabilities returns what New found.
func (l *Loop) Capabilities() Capabilities {
	_, tellsTime := l.store.(ServerClock)
	return Capabilities{
		Rebeginner:      l.rebeginner != nil,
		Fencer:          l.fencer != nil,
		EffectCommitter: l.committer != nil,
		ResultKeeper:    l.keeper != nil,
		Extender:        l.extender != nil,
		Releaser:        l.releaser != nil,
		DeadLetterer:    l.burier != nil,
		ServerClock:     tellsTime,
	}
}
