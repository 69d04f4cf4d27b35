// Package storeprobe finds out a store's design before the plans run: which clock decides, how a record ends, and which keys
// the store refuses. [Observe] is the entrance, and [Observed] the result. observer.go has the order of the probes.
package storeprobe

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
)

// Subject is a store in a namespace of its own, with the kit's access to that namespace.
type Subject struct {
	Functions  *storefuncs.Functions
	Reopen     func() (*storefuncs.Functions, error) // returns another worker's store
	Prefix     string                                // of each consumer
	IsInMemory bool
	Clock      adapters.FakeClock // nil: the store lives in real time

	// Each of these functions is nil if the server does not offer it.
	Statement func(number string) string     // returns the SQL of an effect
	Values    func() (map[string]int, error) // says how often each value occurs in the tables
	Age       func(by time.Duration) error   // see adapters.Data

	// These come from adapters.StoreServer, and are optional, too.
	Settled   func(context.Context) error
	AgeTexts  func(by time.Duration, moves func(place string) bool) error
	Size      func() (map[string]int, error)
	Precision time.Duration
	Gaps      []string
}

// Observed is what a few calls show about a store before the plans run. It holds only design choices that harm no caller. If
// the store gives a wrong answer, that observation ends, and the plans report it.
type Observed struct {
	Facts        model.Contract
	Commits      bool // Complete makes the effect
	ByKeyEffect  effectPlacement
	KeepsResults bool
	// IgnoresConsumer says that the first call has passed only the id of its message on.
	IgnoresConsumer bool
	// ReplaysIfHeld says that only an empty result tells a held message from a DONE one, because Begin always calls Call.Replay.
	ReplaysIfHeld bool
	// PassesRealTime makes Call.Now the real time. The store may mix Call.Now with another clock, so the two have to agree.
	PassesRealTime bool
	Ages           bool     // plans make the data older instead of waiting
	AgesLeases     bool     // that also ends the leases, so plans never wait in real time
	Gaps           []string // what a pass does not check
	Grows          []string // the tables or keys that keep forgotten messages
	Padding        string   // in front of each id
	Infallible     string   // why plans cannot let the effect fail

	WhyNotAged      string // what the check of ageing has seen; empty: it has passed, or was not needed
	BindsClaims     bool   // only the store that made a claim can use it
	JobIsIdle       bool   // Prune goes by the real clock, which the plans cannot move
	JobKeepsRecords bool   // an expired record has outlasted Prune

	KeptFor time.Duration // a DONE record was still refused at this age, long after its TTL; 0: none was

	StoresKey      func(consumer, id string) error // see StoredKeys in storehandle
	UnstorableKeys string

	// Observe sets these after the last probe.
	IsInbox   bool
	MovesText func(place string) bool // for [Subject.AgeTexts]; nil: the usual ageing applies
}

// effectPlacement says where a completion by key makes the effect.
type effectPlacement int

const (
	effectNotMade effectPlacement = iota
	EffectInTransaction
	EffectOutsideTransaction // the kit ignores it, because it cannot be atomic
)

// ObserveTimeout allows for a migration on a busy machine.
const ObserveTimeout = 2 * time.Minute

// Observe runs the probes. It returns an error if the store cannot be tested. ctx has to end after [ObserveTimeout].
//
// The caller closes the store. If that could hang, Observe has set its Close to nil.
func Observe(ctx context.Context, s Subject) (_ *Observed, err error) {
	o := newObserver(s)
	if s.Clock != nil {
		err = o.observeOn(ctx, s.Clock)
	} else {
		err = guarded(ctx, o.observe)
	}
	if err != nil {
		return nil, err
	}
	o.IsInbox = o.Kind == storefuncs.KindInbox
	o.MovesText = o.movesText
	return &o.Observed, nil
}

func newObserver(s Subject) *observer {
	o := &observer{
		Functions:  s.Functions,
		ledger:     &storefuncs.Ledger{Statement: s.Statement},
		prefix:     s.Prefix,
		size:       s.Size,
		values:     s.Values,
		reopen:     s.Reopen,
		settled:    s.Settled,
		isInMemory: s.IsInMemory,
	}
	if s.Age != nil {
		o.canAgeTexts = s.AgeTexts != nil
		o.age = func(by time.Duration) error {
			if o.movesText != nil {
				return s.AgeTexts(by, o.movesText)
			}
			return s.Age(by)
		}
	}
	o.Gaps = slices.Clip(s.Gaps)
	o.Facts = o.StatedContract(s.Precision)
	if o.prefix != "" && o.Prune != nil { // Prune also sees the keys of other namespaces
		o.Facts.SharedNamespace = true
	}
	return o
}
