// Package handlertest tests a team's own message handler. A handler has no record that the kit could read, so package checker
// judges the outcome: was each message acknowledged, and did it have its effect exactly once?
//
// A test first learns from clean deliveries what the handler does, and measures its lease. Then come three sources of plans, which
// one executor runs: scenes, the search of schedules, and plans that rapid draws.
package handlertest
