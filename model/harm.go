package model

// Harm says what a caller who trusts the answers can suffer if the invariant is violated. It begins with a repeat, a loss, a
// stuck message or endless growth. It is empty for an unknown id.
func (id InvariantID) Harm() string {
	return map[InvariantID]string{
		ExclusiveClaim:                   "a repeat: two workers handle the message at once",
		NoEarlySteal:                     "a repeat: a second worker begins while the owner relies on its lease",
		TakeoverAfterExpiry:              "a stuck message: no worker has it, and no worker gets it",
		AttemptsCountClaims:              "a stuck message or a loss: a poison message is retried for ever, or a good one is given up",
		DoneStaysDone:                    "a repeat or a loss: a finished message is handled again, or its result is gone",
		StaleClaimRefused:                "a repeat or a loss: a late worker keeps its effect, or ends the claim of its successor",
		StaleClaimRefusedAfterForgetting: "a repeat or a loss: a late worker takes its work for recorded, or ends a new claim",
		PruneOnlyOldDone:                 "a repeat or a loss: a claim, a young record or a dead letter is gone",
		RememberedInWindow:               "a repeat: a redelivery counts as a new message",
		ForgottenAfterWindow:             "endless growth: old records stay",
		KeysIndependent:                  "a loss: a message is dropped as the duplicate of another one",
		SurvivesRestart:                  "a repeat or a loss: a record or an effect is gone after it was acknowledged",
		TypedAnswers:                     "a loss, a repeat or a stuck message: the caller acknowledges, retries or waits because of a false answer",
		EveryCallReturns:                 "a stuck message: its worker waits for ever",
		AtMostOneEffect:                  "a repeat: the effect happens twice",
		NoLostEffect:                     "a loss: the message is acknowledged without its effect",
		BalanceKept:                      "a loss: an account lacks the amount that was committed",
		EveryMessageEnds:                 "a stuck message: it is never acknowledged",
		KeyOrderKept:                     "a loss: an older message overwrites a newer one",
		NoPhantomEvent:                   "a loss: consumers act on a change that was rolled back",
		EventIDKept:                      "a repeat: consumers cannot recognize the duplicate",
	}[id]
}
