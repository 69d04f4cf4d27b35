// Package model defines what a message-dedup store must do, as interfaces, plain data and pure functions:
//
//   - [Store] and the optional interfaces beside it: the methods that a store implements.
//   - [Contract]: facts about one store, such as its clock and its precision.
//   - [Invariants]: what must never happen, and [Risk]: the harms that a team may accept.
//
// Read [Reference] first. It has the transitions of a correct store on one screen.
//
// The package imports only the standard library and does no I/O, so any store, checker or recorder can use it.
// Its functions keep no state and are safe for concurrent use.
package model
