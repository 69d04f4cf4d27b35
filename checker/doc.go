// Package checker judges recorded histories of a dedup store, and the delivery logs of handlers, loops and relays.
//
// A history is correct if it is linearizable: some order of its operations explains every answer. A call whose reply was lost may have
// taken effect or not; the checker tries both. If no order explains the answers, the checker names the violated
// invariant and the operations that show it.
//
// The checker reads only the history, so a program in any language can record one. It raises no false alarms: it
// reports a violation only after every possible explanation has failed. It can miss bugs, because it judges only what
// the history shows. [Counts] says how much that was.
//
// The types of this package are aliases. Packages [report] and [stores] document their fields and methods.
package checker
