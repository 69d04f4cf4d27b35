package consume

import (
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/adapters/internal/claimtrace"
	"github.com/effectonce/effectonce/model"
)

// attemptsSpent reports whether a claim must bury its message without running the handler.
//
// Replay keeps the attempts. So a claim beyond BuryAfter follows either an attempt that never finished or a replay, and
// its record looks the same in both cases.
func (l *Loop) attemptsSpent(attempts int, origin claimtrace.Origin) bool {
	limit := l.options.BuryAfter
	switch {
	case limit == 0 || attempts <= limit:
		return false
	case origin == claimtrace.Unreported:
		// The store does not tell the two cases apart, so the claims beyond the limit take turns: one buries, the next
		// runs the handler. A message that kills its worker is still buried, and the second replay works.
		return (attempts-limit)%2 == 1
	case l.again != nil:
		// This Begin repeats one whose reply was lost. If that one made the claim, the true origin was lost with it.
		return false
	}
	return origin == claimtrace.Expired
}

// buryRefusedID buries a message whose Begin the store has refused. The dead letter gets a substitute ID, because the
// store cannot hold the real one.
//
// The store may have refused the consumer, the nonce or the lease instead, and then no message is at fault. In that case
// it refuses the substitute too, and the message is not acknowledged.
func (l *Loop) buryRefusedID(ctx context.Context, messageID string, refusal error) (model.Result, error) {
	substitute := fmt.Sprintf("refused:%x", sha256.Sum256([]byte(messageID)))
	record, _, claimed, err := l.begin(ctx, substitute, time.Now())
	if err != nil {
		return model.ResultInFlight, fmt.Errorf("%w; burial under a substitute id: %w", refusal, err)
	}
	if !claimed {
		return notClaimed(record)
	}
	why := fmt.Errorf("message id %.128q: %w", messageID, refusal)
	return l.bury(ctx, Claim{Consumer: l.consumer, MessageID: substitute, Record: record}, reason(why), why)
}
