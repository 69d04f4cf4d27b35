package campaign

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
)

// serverShare is how many plans of another class there are for one that breaks the server, which takes long.
const serverShare = 5

// checkClasses returns an error if the option Classes leaves only fault classes that cannot be tried with this store.
func (g *Campaign) checkClasses() error {
	var why []string
	for _, c := range g.Config.Classes {
		reason := g.Planner.Profile.WhyNotTried(c)
		if reason == "" {
			return nil
		}
		why = append(why, fmt.Sprintf("%s: %s", c, reason))
	}
	if len(why) == 0 || !g.Config.HasTier(plan.Chaos) {
		return nil
	}
	return fmt.Errorf("scenarios: %s: no fault class of the option Classes can be tried: %s", g.Target.Name, strings.Join(why, "; "))
}

// runChaos runs at least one plan of each fault class, and more while there is time. Plans that break the server run one
// at a time, because every sandbox uses the same server.
func (g *Campaign) runChaos(ctx context.Context, total *Totals, budget time.Duration) error {
	if !g.Config.HasTier(plan.Chaos) {
		return nil
	}
	var ofServer, others []plan.FaultClass
	for _, c := range g.Planner.Profile.FaultClasses() {
		switch {
		case !g.Config.HasClass(c):
		case c.OfServer():
			ofServer = append(ofServer, c)
		default:
			others = append(others, c)
		}
	}
	sandboxes, plans := g.size(plan.Chaos)
	each := max(1, plans/max(1, len(others)))
	until := time.Now().Add(budget)
	if err := g.runClasses(ctx, total, others, false, sandboxes, each, until); err != nil || total.failure != nil {
		return err
	}
	return g.runClasses(ctx, total, ofServer, true, 1, max(1, each/serverShare), until.Add(budget/2))
}

// runClasses runs so many plans of each class, as far as the time allows, and at least one.
func (g *Campaign) runClasses(ctx context.Context, total *Totals, classes []plan.FaultClass, ofServer bool, sandboxes, each int, until time.Time) error {
	queue := newClassQueue(classes, g.chaosPlans[ofServer], each, until)
	err := g.runQueue(ctx, total, queue, min(sandboxes, len(classes)))
	g.chaosPlans[ofServer] = min(int(queue.next.Load()), queue.end)
	return err
}

func (g *Campaign) runQueue(ctx context.Context, total *Totals, queue *classQueue, sandboxes int) error {
	return g.inSandboxes(ctx, min(sandboxes, queue.end-queue.first), total, func(b *sandbox.Sandbox, own *Totals) error {
		judge := &checker.Judge{ByKey: true}
		for ctx.Err() == nil {
			class, i, more := queue.take()
			if !more {
				return nil
			}
			if err := g.runChaosPlan(ctx, b, own, judge, class, g.Config.Shard.PlanNumber(i)); err != nil || own.failure != nil {
				queue.stop.Store(true)
				return err
			}
		}
		return ctx.Err()
	})
}

func (g *Campaign) runChaosPlan(ctx context.Context, b *sandbox.Sandbox, own *Totals, judge *checker.Judge, class plan.FaultClass, i int) error {
	name := plan.Drawn{Tier: plan.Chaos, Class: class, Seed: g.Config.Seed, Number: i}
	p := g.Planner.ChaosPlan(g.Config.Seed, class, i)
	r, j, err := runAndJudge(ctx, b, p, name.String, judge)
	if err != nil {
		return err
	}
	r.History.Seed = g.Config.Seed
	g.progress.count(&j)
	g.checkGuarantees(r, p, &j)
	own.tally.AddChaos(p, r, &j)
	if j.Verdict != checker.Pass {
		b.Discard()
		own.failure = &diagnose.Failure{Number: i, Plan: p, Result: r, Judgement: j}
	}
	return nil
}

// checkGuarantees makes a pass undecided if a message did not have exactly the one effect that its mode guarantees. No
// answer was wrong then, so a person has to look at it.
func (g *Campaign) checkGuarantees(r *run.Result, p *plan.Plan, j *checker.Judgement) {
	if j.Verdict != checker.Pass || r.IsKnown {
		return
	}
	for i, k := range p.Keys {
		mode, e := p.Chaos.EffectModes[i], j.ByKey[k]
		if g.Planner.Profile.GuaranteesOnce(mode, p.Chaos.Class) && !r.Chaos.Dead[i+1] && (e.Once+e.More == 0 || e.More > 0) {
			j.Verdict = checker.Undecided
			j.Limit = fmt.Sprintf("effect mode %q guarantees one effect, but message %v has %d, although every answer is explained", mode, k, e.Once+e.More+e.Extra)
			if e.More == 0 && g.Planner.Profile.BlocksForEver() && !g.Target.Contract.Accepts(model.CrashBlocksMessage) {
				r.Chaos.Blocked = true
				j.Verdict = checker.Inconclusive
				j.Limit = fmt.Sprintf("message %v never had its effect: with Contract.NoLease, no worker can take over a claim whose worker has crashed or missed the reply", k)
				if g.Target.Contract.ClaimIsMark {
					j.Limit = fmt.Sprintf("message %v never had its effect: it was marked, and then its worker crashed, failed or missed the reply", k)
				}
			}
			return
		}
	}
}

// minPlans keeps a run with a single class from looking like a replay: a gate takes one plan for a forgotten setting.
const minPlans = 2

// classQueue hands out plans of the classes in turn.
type classQueue struct {
	classes    []plan.FaultClass
	first, end int
	until      time.Time
	next       atomic.Int64
	stop       atomic.Bool
}

func newClassQueue(classes []plan.FaultClass, first, each int, until time.Time) *classQueue {
	q := &classQueue{classes: classes, first: first, end: first + each*len(classes), until: until}
	q.next.Store(int64(first))
	return q
}

// take returns the class of the next plan, and the plan's number within the class.
func (q *classQueue) take() (class plan.FaultClass, number int, more bool) {
	i := int(q.next.Add(1)) - 1
	required := i-q.first < max(len(q.classes), minPlans) // even if the time is over
	if q.stop.Load() || i >= q.end || !required && time.Now().After(q.until) {
		return "", 0, false
	}
	return q.classes[i%len(q.classes)], i / len(q.classes), true
}
