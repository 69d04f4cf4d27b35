package campaign

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
)

// A store can give each answer correctly, and still harm its callers. Only the team knows whether it does, so the test asks.

const hiddenRefusal = "in this test, Begin refuses a held message and a DONE one alike. " +
	"A caller that acknowledges both loses the message if its holder fails. " +
	"Tell them apart, and set ErrBusy, ErrDone or ByClaim.Done. If a message may be lost then, " +
	`add scenarios.Accept(scenarios.CrashBlocksMessage, "why that is so")`

// questions returns those that the test has not answered.
func (g *Campaign) questions() (open []checker.Note) {
	acceptsLoss := slices.ContainsFunc(g.stated, func(a model.Acceptance) bool { return a.Risk == model.CrashBlocksMessage })
	if g.hidesReasonOfRefusal() && !acceptsLoss {
		open = append(open, note.New(note.HiddenRefusal, hiddenRefusal))
	}
	if g.hasShortTTL() && g.statedContract().Redelivery == 0 {
		ttl := g.Target.Contract.Window
		const format = "the TTL is only %v, and a broker can repeat a message later. If no duplicate comes that late, " +
			"give the store Contract: scenarios.Contract{Redelivery: %s}"
		open = append(open, note.New(note.ShortWindow, fmt.Sprintf(format, ttl, config.LongestRedeliveryWithin(ttl))))
	}
	return open
}

// doubtOf returns the remark for a row that an open question concerns, or nothing.
func (g *Campaign) doubtOf(cause model.Cause) string {
	causeOf := map[note.Kind]model.Cause{note.HiddenRefusal: model.CrashedWorker, note.ShortWindow: rows.Redelivery}
	if slices.ContainsFunc(g.questions(), func(question checker.Note) bool { return causeOf[question.Kind] == cause }) {
		return checker.OpenQuestion
	}
	return ""
}

// hasShortTTL is false for a TTL that plans await in real time, because the kit has asked for that one.
func (g *Campaign) hasShortTTL() bool {
	p := g.Planner.Profile
	isAwaited := p.RealTime && !p.WindowIsTooLong()
	return p.Contract.Retention == model.ByItself && p.Contract.Window < config.UsualRedelivery && !isAwaited
}

// statedContract lacks the facts that the kit has observed, or has derived from the fields of a store.
func (g *Campaign) statedContract() model.Contract {
	if g.found.Plug != nil {
		return g.found.Functions.Contract
	}
	return g.Target.Contract
}

// statedFacts lists the fields of the contract that turn off a default check.
func (g *Campaign) statedFacts() (facts []checker.StatedFact) {
	stated := g.statedContract()
	if stated.AcceptsKey != nil {
		facts = append(facts, checker.StatedFact{Name: checker.AcceptsKey, Line: "Contract.AcceptsKey"})
	}
	if g.hasShortTTL() && stated.Redelivery > 0 {
		facts = append(facts, checker.StatedFact{Name: checker.RedeliveryWindow, Line: "Contract.Redelivery: " + config.DurationInGo(stated.Redelivery)})
	}
	return facts
}
