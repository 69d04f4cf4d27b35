package deliveries_test

import "testing"

func TestWindowAllowsOnlyResultsThatARepeatExplains(t *testing.T) {
	const (
		one, two = "m1 delivery=1 w1 ", "m2 delivery=1 w1 "
		done     = one + "delivered; " + one + "acknowledged; " + one + "result-matches; " +
			two + "delivered; " + two + "acknowledged; " + two + "result-matches; "
		events  = done + one + `of-kind "paid"; ` + two + `of-kind "refunded"; `
		over    = one + "window-over; "
		again   = "m1 delivery=2 w1 delivered; m1 delivery=2 w1 acknowledged; "
		surplus = two + "result-beyond; "
		lack    = two + "result-short; "
		shared  = one + "results-shared"
	)
	checkRules(t, judgedLoop, []ruleCase{
		{"surplus after the window", done + over + again + surplus + shared, rulePass},
		{"surplus before it", done + surplus + over + shared, ruleDoubled},
		{"a result of its own", done + over + again + two + "result-beyond", ruleDoubled},
		{"loss after the window", done + over + again + lack + shared, ruleLost},
		{"event undone by a forgotten one", events + over + again + lack + shared, rulePass},
		{"event undone within the window", events + again + over + lack + shared, ruleLost},
	})
}
