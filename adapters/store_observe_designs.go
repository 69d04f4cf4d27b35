package adapters

import (
	"errors"
	"fmt"
)

// The functions of a store state a design by what they read of their Call. Half a design is an error, because it would go unchecked.

// observeFingerprint follows the first duplicate of a DONE message, because a store may need the fingerprint only then.
func (o *observer) observeFingerprint(used *usedArguments) error {
	switch reads := used.fingerprint.Load(); {
	case o.isOneCall() && (reads || used.result.Load()):
		return fmt.Errorf("%s uses Call.Fingerprint or Call.Result, which only ByClaim and ByKey check; pass a constant instead", o.first())
	case reads && o.errMismatch == nil:
		return fmt.Errorf("%s passes Call.Fingerprint to the store: set %s.ErrMismatch to its error for another payload", o.first(), o.name)
	case !reads && o.errMismatch != nil:
		return fmt.Errorf("%s.ErrMismatch is set, but Begin does not pass Call.Fingerprint to the store", o.name)
	}
	return nil
}

// observeResult follows the same call. isDone says that the store called it so.
func (o *observer) observeResult(used *usedArguments, isDone bool) error {
	switch replays := used.replay.Load(); {
	case replays && !o.keepsResults:
		return errors.New(o.first() + " calls Call.Replay, but Complete does not pass Call.Result to the store")
	case !replays && o.keepsResults && isDone:
		return errors.New(o.first() + " did not hand the stored result of a DONE message to Call.Replay")
	}
	return nil
}
