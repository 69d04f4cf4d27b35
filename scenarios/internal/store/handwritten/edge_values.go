package handwritten

import (
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// edgeValues handles a message with each amount, result, reason and nonce that some stores change, or take for
// none. After each of them another worker looks at the message, and the worker repeats its call.
func (b *planBuilder) edgeValues() {
	b.key = 0
	for _, amount := range plan.EdgeAmounts() {
		b.withValue(b.effecting(), func(s *plan.Step) { s.Effect = amount })
	}
	if b.KeepsResults {
		for _, result := range plan.Results() {
			b.withValue(model.CompleteResult, func(s *plan.Step) { s.Result = result })
		}
	}
	for _, reason := range plan.Reasons() {
		if b.DeadLetters {
			b.withValue(model.Bury, func(s *plan.Step) { s.Reason = reason })
			b.call(1, model.Replay)
			b.begin(2)
		}
		if b.Releases {
			b.withValue(model.Release, func(s *plan.Step) { s.Reason = reason })
		}
	}
	if b.Rebegins {
		b.similarNonces()
	}
	b.useMessages(b.key)
}

// effecting returns the operation that has an effect. It is empty if the kit can count none.
func (b *planBuilder) effecting() model.Kind {
	switch {
	case b.OneCall != "":
		return b.OneCall
	case b.CommitsEffects:
		return model.CommitEffect
	}
	return ""
}

// withValue makes a call with an edge value on a new message.
func (b *planBuilder) withValue(operation model.Kind, set func(*plan.Step)) {
	if operation == "" {
		return
	}
	b.key++
	if operation != b.OneCall {
		b.begin(1)
	}
	call := func(worker int) { b.call(worker, operation); set(b.last()) }
	call(1)
	if operation == b.OneCall {
		call(2)
		return
	}
	if b.LooksUp {
		b.call(2, model.Lookup)
	}
	b.begin(2)
	if operation != model.Release { // the other worker has claimed the message again
		call(1)
	}
}

// similarNonces lets two workers claim one message under nonces of which one begins with the other.
func (b *planBuilder) similarNonces() {
	for _, nonces := range [][2]int{{1, 11}, {11, 1}} {
		b.key++
		for i, nonce := range nonces {
			b.call(i+1, model.BeginAs)
			b.last().Nonce = nonce
		}
		b.finish(1)
	}
}

// How often a message is taken over, until the token of a store that counts its claims begins with the first one. If it
// counts the claims of all messages, the first token is seldom 1.
const (
	similarTokensInProcess = 110
	similarTokensOnServer  = 20
)

// staleTokens takes a message over again and again. The first owner comes back after each takeover, and is always refused.
func (b *planBuilder) staleTokens() {
	takeovers := similarTokensInProcess
	if b.HasServer {
		takeovers = similarTokensOnServer
	}
	b.begin(1)
	for range takeovers {
		b.endLease()
		b.begin(2)
		b.finish(1)
	}
	b.finish(1)
	b.last().Cancelled = true // a store may swallow every error during a shutdown
}
