package generate

import (
	"slices"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A load plan is a chaos plan with many messages of one guaranteed effect mode, and faults from the first to the last of
// them. Load plans have a range of numbers of their own, so that a number names the same plan in every run.
const (
	FirstLoadPlan = 100_000
	lastLoadPlan  = FirstLoadPlan + 999
	// LoadPlans is how many load plans in a row begin with each toxic once. They have enough messages for a cell of the matrix.
	LoadPlans = 9

	LoadMessages = 24
	loadWorkers  = 4
	// toxicPeriod is three rounds: one with a toxic, one in which stuck workers return, and one in which they connect again.
	// Without the last one, the next toxic would hit only logins.
	toxicPeriod = 3
)

// LoadedClasses lists the fault classes that have load plans.
func LoadedClasses() []plan.FaultClass {
	return []plan.FaultClass{plan.ClassNetwork, plan.ClassRequest, plan.ClassWorkerCrash, plan.ClassWindow}
}

func isLoadPlan(class plan.FaultClass, i int) bool {
	return FirstLoadPlan <= i && i <= lastLoadPlan && slices.Contains(LoadedClasses(), class)
}

func (d *planDrawer) loadPlan(class plan.FaultClass, number int) *plan.Plan {
	p := d.chaosPlan(plan.ClassNone)
	if keys := OrdinaryKeys(d.Contract, LoadMessages); keys != nil { // the store may refuse their longer ids
		p.Keys = keys
	}
	p.Zones = make([]int, loadWorkers)
	c := p.Chaos
	c.Class = class
	c.Partitions = 0
	c.Rounds = len(p.Keys)
	c.EffectModes = slices.Repeat([]plan.EffectMode{d.LoadedMode()}, len(p.Keys))
	if class == plan.ClassNetwork {
		d.toxicsInTurn(number)
		return p
	}
	if class == plan.ClassWindow {
		c.Rounds = len(p.Keys) / 2
		d.redeliverAtTheWindow()
		return p
	}
	for k := range p.Keys {
		s := plan.Step{Verb: plan.DeliveryFaultStep, Key: k + 1, Delivery: 1}
		d.drawDeliveryFault(class, &s)
		if d.OneCall == "" {
			s.Request = min(s.Request, 1) // a call may have no second request, and then the message would meet no fault
		}
		d.add(s)
	}
	return p
}

// toxicsInTurn draws the toxics of one load plan. If each call of a store begins with a login, a ping or a setting, a black hole
// swallows only that. So in every second series of plans, the toxics wait for a request.
func (d *planDrawer) toxicsInTurn(first int) {
	series := (first - FirstLoadPlan) / LoadPlans
	toxics := plan.NetworkFaults()
	for i := range LoadMessages / loadWorkers / 2 {
		toxic := toxics[(first+i)%len(toxics)]
		s := plan.Step{Verb: plan.EnvironmentFaultStep, Fault: toxic, Round: 1 + i*toxicPeriod, Rounds: 1}
		if toxic == "down" { // the first call only finds its connection dead, and the second one dials
			s.Rounds = 2
		} else if series%2 == 1 {
			s.Request = 1
		}
		d.add(s)
		if i > 0 || toxic != "slow-close" {
			continue
		}
		for k := range loadWorkers { // this toxic needs a connection that ends during a call
			d.add(plan.Step{Verb: plan.DeliveryFaultStep, Key: k + 1, Delivery: 1, Point: plan.BeforeBegin, Fault: plan.ReplyLost, Request: 1})
		}
	}
}
