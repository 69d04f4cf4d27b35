package storeprobe

import (
	"errors"
	"fmt"

	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
)

// The functions of a store show that it keeps fingerprints or results by what they read of their Call. Each of these designs has
// two halves. One half alone is an error, because the plans would not check it.

func (o *observer) checkFingerprintUse(used *storefuncs.UsedArguments) error {
	reads := used.Fingerprint.Load()
	switch {
	case o.IsOneCall() && (reads || used.Result.Load()):
		return fmt.Errorf("%s uses Call.Fingerprint or Call.Result, which only ByClaim and ByKey check; pass a constant instead"+storefuncs.OrWrapper, o.BeginName())
	case reads && o.ErrMismatch == nil:
		return fmt.Errorf("%s passes Call.Fingerprint to the store: set %s.ErrMismatch to its error for another payload", o.BeginName(), o.Kind)
	case !reads && o.ErrMismatch != nil:
		return fmt.Errorf("%s.ErrMismatch is set, but Begin does not pass Call.Fingerprint to the store", o.Kind)
	}
	return nil
}

// checkResultUse follows a Begin for a completed message. isDone says that the store has reported it as DONE.
func (o *observer) checkResultUse(used *storefuncs.UsedArguments, isDone bool) error {
	replays := used.Replay.Load()
	switch {
	case replays && !o.KeepsResults:
		return errors.New(o.BeginName() + " calls Call.Replay, but Complete does not pass Call.Result to the store")
	case !replays && o.KeepsResults && isDone:
		return errors.New(o.BeginName() + " did not hand the stored result of a DONE message to Call.Replay")
	}
	return nil
}
