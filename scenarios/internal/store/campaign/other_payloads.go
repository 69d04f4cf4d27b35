package campaign

import (
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// otherPayloads is what a store has done with a key that came again with another payload. The model allows both behaviours, but
// some teams call them bugs, so the report of a pass lists them.
type otherPayloads struct {
	tookOver    bool // the other payload took over a claim that no call had ended
	gotResponse bool // a duplicate got the response that a late completion by key had stored for the other payload
}

func (seen *otherPayloads) lines() (lines []string) {
	if seen.tookOver {
		lines = append(lines, "payloads: the store lets another payload take over an abandoned claim")
	}
	if seen.gotResponse {
		lines = append(lines, "payloads: a duplicate got the response of another payload, because a late completion does not check the fingerprint")
	}
	return lines
}

// keptResult is a result of one message.
type keptResult struct {
	key    model.Key
	result string
}

func (seen *otherPayloads) note(h *history.History) {
	latest := map[model.Key]*history.Operation{} // the last call that may have changed the record
	storedFor := map[keptResult]int{}            // the payload
	for i := range h.Operations {
		o := &h.Operations[i]
		before := latest[o.Key]
		switch {
		case o.Payload == 0:
			continue
		case o.HasResult:
			storedFor[keptResult{o.Key, o.Result}] = o.Payload
		case o.Granted():
			if before != nil && before.Granted() && before.Payload != o.Payload {
				seen.tookOver = true
			}
		case o.Kind.Claims():
			payload, isStored := storedFor[keptResult{o.Key, o.Answer.Result}]
			if isStored && o.Answer.State == model.Done && payload != o.Payload {
				seen.gotResponse = true
			}
			continue
		}
		latest[o.Key] = o
	}
}
