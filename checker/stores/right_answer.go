package stores

import (
	"cmp"

	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// rightAnswer returns an answer that the store could have given in place of the wrong one. It is empty if the answer was right
// in itself, and only its effect was wrong.
func rightAnswer(h *history.History, rules *spec.Rules, found *violation) string {
	given := *found.event.Operation
	given.Unseen, given.Applied, given.Hung, given.Fault, given.Unreachable = false, false, false, 0, 0
	right := ""
	for _, a := range rules.RightAnswers(h, found.before, found.event) {
		o := given
		o.Answer, o.Return = a, max(o.Return, 1)
		printed := h.PrintAnswer(&o)
		if printed == h.PrintAnswer(&given) {
			return ""
		}
		right = cmp.Or(right, printed)
	}
	return right
}
