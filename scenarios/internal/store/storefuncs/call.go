package storefuncs

import (
	"strings"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
)

// Call has the arguments that a store reads through adapters.Call.
type Call struct {
	Consumer, ID string
	Now          time.Time
	Lease        time.Duration
	Effect       adapters.EffectCounter
	ExtraArguments
	Replayed *Replayed      // nil: the call is no Begin
	Used     *UsedArguments // nil: only the observer needs it
}

// UsedArguments notes what a function has read of its Call.
type UsedArguments struct{ Consumer, ID, Now, Lease, Fingerprint, Result, Replay atomic.Bool }

// ExtraArguments travel in the context, because the interfaces of the model have no parameter for them.
type ExtraArguments struct {
	OtherPayload bool   // the key comes with a payload that differs from the usual one
	Result       []byte // nil: Call.Result returns a default
}

// Replayed is what a Begin has handed to Call.Replay.
type Replayed struct {
	Result []byte
	IsSet  bool
}

// Key joins Consumer and ID so that different messages have different keys.
func (c Call) Key() string {
	consumer := c.Consumer
	if strings.ContainsAny(consumer, `:\`) {
		consumer = strings.NewReplacer(`\`, `\\`, `:`, `\:`).Replace(consumer)
	}
	return consumer + ":" + c.ID
}

// SameClaim ends the token of a claim that equals the one before it.
const SameClaim = "-as-before"
