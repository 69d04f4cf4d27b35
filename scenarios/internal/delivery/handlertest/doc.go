// Package handlertest tests a team's own message handler. It delivers messages, stops deliveries right before or after
// their effect, crashes workers and loses requests. A handler has no record that the kit could read, so its package checker
// judges the outcome: was each message acknowledged, and did it have its effect exactly once?
//
// Scenes come first: plans by name, each exact and short. Random plans follow. All of them run in real time, because a
// handler's leases do.
package handlertest
