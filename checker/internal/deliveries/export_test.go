package deliveries

import "github.com/effectonce/effectonce/model/deliverylog"

// Excuse is one row of the tables of excuses.
type Excuse struct {
	Fact deliverylog.Step
	Text string
}

// Excuses lists the rows of both tables.
func Excuses() (all []Excuse) {
	for _, e := range append(excusesOfMessage(), excusesOfRun()...) {
		all = append(all, Excuse{e.fact, e.text})
	}
	return all
}
