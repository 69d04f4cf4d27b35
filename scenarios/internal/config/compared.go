package config

import "github.com/effectonce/effectonce/model/deliverylog"

// Compared is set only by the kit's own tests, which compare the reduced search with the full one. The search then goes on after a
// violation, and completes the bound of one preemption and one fault from each start state.
type Compared struct {
	// Reduces chooses the reduced search.
	Reduces bool
	// Outcome gets the log of each schedule, and how many of its deliveries the plan began. The others came after the race.
	Outcome func(l *deliverylog.Log, planned int)
}
