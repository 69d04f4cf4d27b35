package deliveries

import "github.com/effectonce/effectonce/model"

// Excuse is one row of the tables of excuses.
type Excuse struct {
	Fact model.DeliveryStep
	Text string
}

// Excuses lists the rows of both tables.
func Excuses() (all []Excuse) {
	for _, e := range append(excusesOfMessage(), excusesOfRun()...) {
		all = append(all, Excuse{e.fact, e.text})
	}
	return all
}
