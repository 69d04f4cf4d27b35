// Package stores judges the history of a dedup store. [Judge] searches for an order of the operations that explains every answer.
// If there is none, it names the violated invariant and the operations that show it.
//
// It reports a violation only after every explanation has failed, also each outcome of a call whose reply was lost.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package stores
