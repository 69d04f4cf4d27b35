package generate

import "github.com/effectonce/effectonce/scenarios/internal/plan"

// sequence is a short sequence of steps that belong together, such as a claim, a wait and a takeover. A plan is drawn
// from sequences, because single random steps would seldom hit a bug that needs four steps in a row.
type sequence struct {
	add        func(d *planDrawer, w, k int) // for worker w and the message with index k
	needsClaim bool                          // so its message must not be DONE
}

// rareEvery says that one in so many stepped plans is drawn from the rare sequences. A run on a slow server has only a few
// dozen plans, and they have to try every operation.
const rareEvery = 4

// sequences lists each one as often as its weight says. The order counts, too: rapid prefers the front of a list a little, and the
// other sequences build on those there. The weights were tuned until short runs reached all required situations.
//
// The rare ones are for plans that release, extend, and bury claims.
func sequences() (weighted, rare []sequence) {
	var (
		beginMessage      = sequence{add: func(d *planDrawer, w, k int) { d.begin(w, k, plan.NoFault) }}
		finishMessage     = sequence{add: func(d *planDrawer, w, k int) { d.finish(w, k, plan.NoFault) }, needsClaim: true}
		takeOver          = sequence{add: (*planDrawer).takeOver, needsClaim: true}
		presentClaim      = sequence{add: func(d *planDrawer, _, k int) { d.presentStaleClaim(k) }, needsClaim: true}
		forgetMessage     = sequence{add: (*planDrawer).forget}
		redeliver         = sequence{add: (*planDrawer).redeliver}
		loseBeginReply    = sequence{add: (*planDrawer).loseBeginReply}
		loseFinishReply   = sequence{add: (*planDrawer).loseFinishReply, needsClaim: true}
		pruneRecords      = sequence{add: (*planDrawer).prune}
		changeTime        = sequence{add: func(d *planDrawer, _, k int) { d.moveClock(k) }}
		lookUp            = sequence{add: (*planDrawer).lookUpTwice}
		crashWorker       = sequence{add: func(d *planDrawer, w, _ int) { d.crash(w) }}
		skewClock         = sequence{add: func(d *planDrawer, w, _ int) { d.skewClockOf(w) }}
		cancelCall        = sequence{add: (*planDrawer).cancel}
		takeOverOften     = sequence{add: (*planDrawer).takeOverRepeatedly}
		releaseClaim      = sequence{add: (*planDrawer).release, needsClaim: true}
		extendLease       = sequence{add: (*planDrawer).extend, needsClaim: true}
		deadLetterMessage = sequence{add: (*planDrawer).bury, needsClaim: true}
		replayDeadLetter  = sequence{add: (*planDrawer).replay}
		deliverBatch      = sequence{add: (*planDrawer).batch}
	)
	for _, s := range []struct {
		sequence
		weight int
	}{
		{beginMessage, 8}, {finishMessage, 7}, {takeOver, 7}, {presentClaim, 7}, {forgetMessage, 6}, {redeliver, 5},
		{loseBeginReply, 3}, {loseFinishReply, 3}, {pruneRecords, 3}, {changeTime, 3}, {lookUp, 3}, {crashWorker, 2},
		{releaseClaim, 2}, {extendLease, 2}, {deadLetterMessage, 2}, {replayDeadLetter, 1}, {skewClock, 1}, {cancelCall, 2},
		{takeOverOften, 1}, {deliverBatch, 2},
	} {
		for range s.weight {
			weighted = append(weighted, s.sequence)
		}
	}
	rare = []sequence{beginMessage, releaseClaim, extendLease, replayDeadLetter, deadLetterMessage, releaseClaim, replayDeadLetter, finishMessage, forgetMessage, presentClaim}
	return weighted, rare
}
