// Package broken contains message-dedup stores, inboxes and consumers that have one bug on purpose, of the kinds that teams
// have shipped. Use them to see what a failure looks like, or that a harness or a CI job notices one.
//
// Each constructor takes a [Flaw], which is the bug. With [None] the store is correct. It differs from the broken store by a
// line or two, and the kit must let it pass. The packages in siblings contain correct stores in unusual designs.
//
// Only tests import this package. No part of the kit knows a flaw by name.
package broken

// Flaw is the bug of a store, an inbox or a consumer.
type Flaw string

// None is no bug.
const None Flaw = ""
