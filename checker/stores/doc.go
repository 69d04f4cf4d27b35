// Package stores judges the history of a dedup store. [Judge] searches for an order of the operations that explains every answer.
// If there is none, it names the violated invariant and the operations that show it.
//
// Package checker has the same names, so a program needs only that import.
package stores
