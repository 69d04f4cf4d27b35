package adapters

import (
	"errors"
	"fmt"
)

// The functions of a store show that it keeps fingerprints or results by what they read of their Call. Each of these designs has
// two halves. One half alone is an error, because the plans would not check it.

func (o *observer) checkFingerprintUse(used *usedArguments) error {
	reads := used.fingerprint.Load()
	switch {
	case o.isOneCall() && (reads || used.result.Load()):
		return fmt.Errorf("%s uses Call.Fingerprint or Call.Result, which only ByClaim and ByKey check; pass a constant instead"+orWrapper, o.beginName())
	case reads && o.errMismatch == nil:
		return fmt.Errorf("%s passes Call.Fingerprint to the store: set %s.ErrMismatch to its error for another payload", o.beginName(), o.kind)
	case !reads && o.errMismatch != nil:
		return fmt.Errorf("%s.ErrMismatch is set, but Begin does not pass Call.Fingerprint to the store", o.kind)
	}
	return nil
}

// checkResultUse follows a Begin for a completed message. isDone says that the store has reported it as DONE.
func (o *observer) checkResultUse(used *usedArguments, isDone bool) error {
	replays := used.replay.Load()
	switch {
	case replays && !o.keepsResults:
		return errors.New(o.beginName() + " calls Call.Replay, but Complete does not pass Call.Result to the store")
	case !replays && o.keepsResults && isDone:
		return errors.New(o.beginName() + " did not hand the stored result of a DONE message to Call.Replay")
	}
	return nil
}
