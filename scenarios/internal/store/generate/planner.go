package generate

import (
	"fmt"
	"hash/fnv"
	"slices"

	"pgregory.net/rapid"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// Planner draws random plans for one target. Each plan has a seed of its own, so that a plan does not depend on the
// plans that were drawn before it.
type Planner struct {
	Profile target.Profile
	common  *generators
	draw    map[plan.Tier]*rapid.Generator[*plan.Plan]
	chaos   map[plan.FaultClass]*rapid.Generator[*plan.Plan]
	// rare draws stepped plans of operations that are rare in the others; nil: the target does not offer them.
	rare *rapid.Generator[*plan.Plan]
}

// NewPlanner returns the planner for a target.
func NewPlanner(p target.Profile) *Planner {
	common := newGenerators(p)
	generator := func(g *generators, draw func(*planDrawer) *plan.Plan) *rapid.Generator[*plan.Plan] {
		return rapid.Custom(func(t *rapid.T) *plan.Plan { return draw(&planDrawer{Profile: p, generators: g, t: t}) })
	}
	planner := &Planner{Profile: p, common: common, chaos: map[plan.FaultClass]*rapid.Generator[*plan.Plan]{}, draw: map[plan.Tier]*rapid.Generator[*plan.Plan]{
		plan.Stepped:    generator(common, (*planDrawer).steppedPlan),
		plan.Concurrent: generator(common, (*planDrawer).concurrentPlan),
	}}
	if p.Releases || p.Extends || p.DeadLetters {
		rare := *common
		_, rareSequences := sequences()
		rare.sequences = rapid.SampledFrom(rareSequences)
		planner.rare = generator(&rare, (*planDrawer).steppedPlan)
	}
	for _, class := range p.FaultClasses() {
		planner.chaos[class] = generator(common, func(d *planDrawer) *plan.Plan { return d.chaosPlan(class) })
	}
	return planner
}

// Draw draws the i-th plan of the stepped or the concurrent tier.
func (p *Planner) Draw(seed uint64, tier plan.Tier, i int) *plan.Plan {
	generator := p.draw[tier]
	if tier == plan.Stepped && p.rare != nil && i%rareEvery == 0 {
		generator = p.rare
	}
	// rapid's Example takes the seed as an argument. Its Check would read it from a flag of the whole process.
	drawn := generator.Example(int(DeriveSeed(seed, seedName(string(tier)), i)))
	InsertPlanNumber(drawn, i)
	return drawn
}

// ChaosPlan draws the i-th plan of a fault class in the chaos tier.
func (p *Planner) ChaosPlan(seed uint64, class plan.FaultClass, i int) *plan.Plan {
	generator := p.chaos[class]
	if isLoadPlan(class, i) {
		generator = rapid.Custom(func(t *rapid.T) *plan.Plan {
			return (&planDrawer{Profile: p.Profile, generators: p.common, t: t}).loadPlan(class, i)
		})
	}
	drawn := generator.Example(int(DeriveSeed(seed, string(plan.Chaos)+" "+seedName(string(class)), i)))
	all := plan.FaultClasses()
	InsertPlanNumber(drawn, i*len(all)+slices.Index(all, class)) // plans of all classes run in one namespace
	return drawn
}

// DrawAgain draws the plan that a run has noted.
func (p *Planner) DrawAgain(d plan.Drawn) (*plan.Plan, error) {
	switch {
	case d.Tier == plan.Chaos && p.chaos[d.Class] != nil:
		return p.ChaosPlan(d.Seed, d.Class, d.Number), nil
	case d.Tier != plan.Chaos && d.Class == "" && p.draw[d.Tier] != nil:
		return p.Draw(d.Seed, d.Tier, d.Number), nil
	}
	return nil, fmt.Errorf("scenarios: this store has no plans like %q", d)
}

// seedName returns the name under which a tier or a fault class derives its seeds. Renamed ones keep their first name, so
// that a new name alone does not change the plans of a seed.
func seedName(name string) string {
	switch name {
	case string(plan.Concurrent):
		return "real"
	case string(plan.ClassNone):
		return "calm"
	case string(plan.ClassStalledWorker):
		return "zombie"
	case string(plan.ClassRequest):
		return "lost-replies"
	case string(plan.ClassEffect):
		return "effect-link"
	case string(plan.ClassConnections):
		return "starvation"
	case string(plan.ClassAll):
		return "everything"
	}
	return name
}

// DeriveSeed returns the seed for the i-th draw of one purpose.
func DeriveSeed(seed uint64, purpose string, i int) uint64 {
	f := fnv.New64a()
	f.Write([]byte(purpose))
	x := seed ^ f.Sum64() ^ uint64(i)*0x9e3779b97f4a7c15
	// The last steps of SplitMix64 make the seeds of adjacent plans differ in all bits.
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// generators are the rapid generators and the keys that all plans of a target share.
type generators struct {
	bool      *rapid.Generator[bool]
	upTo      [65]*rapid.Generator[int] // upTo[n] draws 0 to n
	sequences *rapid.Generator[sequence]

	ordinary, spare []model.Key
	confusable      [][]model.Key
	confusableIndex *rapid.Generator[int]
}

func newGenerators(p target.Profile) *generators {
	weighted, _ := sequences()
	g := &generators{
		bool: rapid.Bool(), sequences: rapid.SampledFrom(weighted),
		ordinary: OrdinaryKeys(p.Contract, MaxOrdinaryKeys), spare: OrdinaryKeys(p.Contract, maxSpareKeys), confusable: ConfusableKeys(),
	}
	g.confusableIndex = rapid.IntRange(0, len(g.confusable)-1)
	for n := range g.upTo {
		g.upTo[n] = rapid.IntRange(0, n)
	}
	return g
}
