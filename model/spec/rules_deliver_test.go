package spec_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/spec"
)

func open(effects int) string {
	return "delivered, perhaps unfinished (effects: " + strconv.Itoa(effects) + ")"
}

func finished(at string, effects int) string {
	return "DONE at " + at + " (effects: " + strconv.Itoa(effects) + ")"
}

const day = 24 * time.Hour

func TestDeliveryResultMatchesEffects(t *testing.T) {
	once := calls(deliver(0, 1).appliedNow())
	run(t, []row{
		{name: "applied, one effect", then: deliver(0, 1).appliedNow(), want: can(finished("0s", 1))},
		{name: "again: duplicate, no effect", given: once, then: deliver(sec, 0).duplicate(), want: can(finished("0s", 1), finished("1s", 1))},
		{name: "again: applied, no second effect", given: once, then: deliver(sec, 0).appliedNow(), want: can(finished("0s", 1), finished("1s", 1))},
		{name: "ledger not read for effects", then: unread(deliver(0, -1).appliedNow()), want: can(finished("0s", 0))},
		{name: "another delivery may still run: in flight", given: calls(deliver(0, 0).lost()), then: deliver(90*day, 0).inFlight(),
			want: can(open(0), "DEAD")},
		{name: "wrong: applied without an effect", then: deliver(0, 0).appliedNow()},
		{name: "wrong: applied with two effects", then: deliver(0, 2).appliedNow()},
		{name: "wrong: duplicate of nothing", then: deliver(0, 0).duplicate()},
		{name: "wrong: in flight without another delivery", then: deliver(0, 0).inFlight()},
		{name: "wrong: buried at once", then: deliver(0, 0).buried()},
		{name: "wrong: an error without a fault", then: deliver(0, 0).failed()},
		{name: "wrong: again: applied, a second effect", given: once, then: deliver(sec, 1).appliedNow()},
		{name: "wrong: again: duplicate, and a second effect", given: once, then: deliver(sec, 1).duplicate()},
		{name: "wrong: again: in flight", given: once, then: deliver(sec, 0).inFlight()},
		{name: "wrong: again: an error", given: once, then: deliver(sec, 0).failed()},
		{name: "wrong: again: buried", given: once, then: deliver(sec, 0).buried()},
	})
}

// unread is a call whose effects were not read.
func unread(c *call) *call { c.o.Effect = model.Effect{}; return c }

func TestUnfinishedDelivery(t *testing.T) {
	cut, halfway := calls(deliver(0, 0).lost().over()), calls(deliver(0, 1).lost().over())
	run(t, []row{
		{name: "the reply was lost before anything happened", then: deliver(0, 0).lost().over(), want: can("absent", open(0), "DEAD")},
		{name: "the reply was lost after the effect", then: deliver(0, 1).lost().over(), want: can(open(1), finished("0s", 1), "DEAD")},
		{name: "a proof that the effect did not happen leaves the claim open", then: deliver(0, 0).kept(), want: can("absent", open(0), "DEAD")},
		{name: "in flight because of a fault", then: deliver(0, 0).inFlight().faulty(), want: can(open(0))},
		{name: "in flight because of a fault after the effect", then: deliver(0, 1).inFlight().faulty(), want: can(open(1), finished("0s", 1))},
		{name: "then applied", given: cut, then: deliver(sec, 1).appliedNow(), want: can(finished("1s", 1))},
		{name: "then in flight, until the latest redelivery", given: cut, then: deliver(day-1, 0).inFlight(), want: can(open(0))},
		{name: "then an error, as in flight", given: cut, then: deliver(sec, 0).failed(), want: can(open(0), "DEAD")},
		{name: "then an error at the latest redelivery: given up", given: cut, then: deliver(day, 0).failed(), want: can("DEAD")},
		{name: "then buried", given: cut, then: deliver(sec, 0).buried(), want: can("DEAD")},
		{name: "buried stays buried", given: calls(deliver(0, 0).lost().over(), deliver(sec, 0).buried()), then: deliver(90*day, 0).buried(), want: can("DEAD")},
		{name: "after the effect: duplicate", given: halfway, then: deliver(sec, 0).duplicate(),
			want: can(finished("0s", 1), finished("0s…1s", 1), finished("1s", 1))},
		{name: "after the effect: applied", given: halfway, then: deliver(sec, 0).appliedNow(),
			want: can(finished("0s", 1), finished("0s…1s", 1), finished("1s", 1))},
		{name: "wrong: in flight at the latest redelivery", given: cut, then: deliver(day, 0).inFlight()},
		{name: "wrong: errors for ever", given: calls(deliver(0, 0).lost().over(), deliver(day, 0).failed().over()), then: deliver(2*day, 0).failed()},
		{name: "wrong: duplicate without an effect", given: cut, then: deliver(sec, 0).duplicate()},
		{name: "wrong: the effect again after a lost reply", given: halfway, then: deliver(sec, 1).appliedNow()},
		{name: "wrong: the effect again by a call that failed", given: halfway, then: deliver(sec, 1).lost().over()},
		{name: "wrong: buried, and applied later", given: calls(deliver(0, 0).lost().over(), deliver(sec, 0).buried()), then: deliver(2*sec, 1).appliedNow()},
	})
}

func TestConsumerKeepsDedupWindow(t *testing.T) {
	c := model.Contract{Window: 3 * day, Redelivery: day}
	once := calls(deliver(0, 1).appliedNow())
	run(t, []row{
		{name: "duplicate at the window's end", contract: c, given: once, then: deliver(3*day, 0).duplicate(),
			want: can(finished("0s", 1), finished("72h0m0s", 1), finished("72h0m0s", 0), "absent")},
		{name: "after the window: applied again", contract: c, given: once, then: deliver(3*day+1, 1).appliedNow(),
			want: can(finished("72h0m0.000000001s", 1))},
		{name: "after the window: still remembered", contract: c, given: once, then: deliver(3*day+1, 0).duplicate(),
			want: can(finished("0s", 1), finished("72h0m0.000000001s", 1), finished("72h0m0.000000001s", 0), "absent")},
		{name: "pruned, and a business key still knows the effect", contract: c,
			given: calls(deliver(0, 1).appliedNow(), prune(sec).count(1)), then: deliver(2*sec, 0).duplicate(), want: can(finished("2s", 0), "absent")},
		{name: "another worker's clock had come past the window", contract: c,
			given: calls(deliver(0, 1).appliedNow(), deliver(4*day, 0).duplicate()), then: deliver(day, 1).appliedNow(),
			want: can(finished("24h0m0s", 1), finished("96h0m0s", 1))},
		{name: "pruned: applied again", contract: c, given: calls(deliver(0, 1).appliedNow(), prune(sec).count(1)), then: deliver(2*sec, 1).appliedNow(),
			want: can(finished("2s", 1))},
		{name: "wrong: the effect again within the window", contract: c, given: once, then: deliver(3*day-1, 1).appliedNow()},
		{name: "wrong: duplicate without an effect", contract: c, given: calls(deliver(0, 0).lost().over(), prune(sec).count(0)), then: deliver(2*sec, 0).duplicate()},
		{name: "wrong: a young one is pruned", contract: c, given: calls(deliver(0, 1).appliedNow(), prune(0).count(0)), then: deliver(2*sec, 1).appliedNow()},
	})
}

// A consumer that keeps failing may have done its work at any of those times. The model must cover that with few states
// and still refuse a forbidden answer.
func TestFailingConsumerStaysCheap(t *testing.T) {
	var failing []*call
	for i := range 300 {
		failing = append(failing, deliver(time.Duration(i)*sec, 0).lost().over())
	}
	right := append(failing, deliver(400*sec, 1).appliedNow())
	for name, c := range map[string]struct {
		calls []*call
		right bool
	}{
		"applied in the end":            {right, true},
		"then a duplicate":              {append(right[:len(right):len(right)], deliver(401*sec, 0).duplicate()), true},
		"wrong: a second effect":        {append(right[:len(right):len(right)], deliver(401*sec, 1).appliedNow()), false},
		"wrong: done without an effect": {append(failing[:len(failing):len(failing)], deliver(400*sec, 0).duplicate()), false},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHistory(model.Contract{}, c.calls)
			rules, states, most := spec.NewRules(h.Contract), spec.Fresh(), 0
			events := spec.EventsOf(h)
			for i := range events {
				states = states.Next(rules, &events[i])
				most = max(most, len(states))
			}
			if most > 100 || (len(states) > 0) != c.right {
				t.Errorf("at most %d states, %d at the end", most, len(states))
			}
		})
	}
}
