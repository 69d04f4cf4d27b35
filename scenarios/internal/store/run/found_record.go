package run

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
)

// Replies returns the server's replies to a call. It skips the incidental requests, and those that only a new connection needs.
func Replies(trace []*instance.Stop) string {
	var replies []string
	for _, stop := range trace {
		if !stop.IsPreamble() && !stop.IsIncidental {
			replies = append(replies, stop.Reply.Summary)
		}
	}
	return strings.Join(replies, "; ")
}

// foundRecord reports whether the replies to a completion are those that it gets only if it finds a record.
func (x *Execution) foundRecord(o *history.Operation, trace []*instance.Stop) bool {
	known := x.Sandbox.Target.RepliesForRecord[o.Kind]
	return known != nil && slices.Contains(known, Replies(trace))
}
