package looptest

import (
	"bytes"
	"context"
	"maps"
	"runtime"
	"slices"
	"sync/atomic"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// atOnce is how many plans run side by side. Clients wait more than they work, but a database has few connections. With twice as
// many plans for each processor, kafka-go gets answers too late, and then waits for them in a busy loop.
func atOnce(h *adapters.Harness, c *config.Config) int {
	if c.Duration > 0 && h.Upstream == "" {
		return 16 * runtime.GOMAXPROCS(0)
	}
	if h.Upstream == "" {
		return 16
	}
	return 8
}

// suite tests one loop. It implements [rig.Entry].
type suite struct {
	*rig.Rig
	bodyHasID bool
	hasOneKey bool // the test gives all messages the same one, so a partition orders them
	kinds     map[plan.Fault]kind
	withholds bool         // see [Withholding]
	offsets   atomic.Int64 // that plans have taken

	// What the first plans have shown.
	isKnown    bool     // the loop reads from the broker of the test
	watch      *watch   // nil: the test has no watching query
	effects    []string // the names of those of each message
	outputs    outputs
	requests   int                            // see [setUp]
	errors     map[int][]instance.ServerError // see [setUp]
	sent       map[int]plan.RequestName       // see [setUp]
	usualKinds map[string]bool                // see [execution.learnRequestNames]
	repeats    int                            // how often a delivery repeats its first request
	nameless   map[string]int                 // how often each message has a write without its id, by [statement.Kind]
	oneAtATime bool                           // see [suite.separate]
	isSerial   bool                           // its broker hands out one message after the other, so plans on the same data would overlap more than it allows
	holdsBack  bool                           // it leaves messages waiting until it ends, as a batch without a timer does
	skips      bool                           // it drops a message that fails for ever, and the team wants that
	timing

	deliveryLimit   int  // see [limiter]
	resets          bool // see [resetter]
	brokerNeverDoes []string
	brokerStops     brokerStops
	readers         readers

	// What the loop has done at least once.
	commits, asides, sendsHTTP atomic.Bool
	announces                  atomic.Bool // an effect, through its message
	stopsAtEffects             atomic.Bool // it has made an effect at which the kit can stop it
	findsEffect                atomic.Bool // see [suite.atEffect]
	namesTables                atomic.Bool // it has written a watched table by name, and not through a trigger or a procedure
}

func newSuite(h *adapters.Harness, c *config.Config) *suite {
	s := &suite{Rig: rig.New(h, c, plan.Loop), kinds: kindsOf(h.Loop), repeats: countedRepeats}
	s.PlansAtOnce = atOnce(h, c)
	s.brokerStops.byTitle = map[string]brokerStop{}
	if s.Watches() {
		s.watch = &watch{}
	}
	if c.MessageBody == nil {
		s.Sender.Body = func(m adapters.Message) []byte { return h.Loop.BodyOf(m.ID) }
	}
	return s
}

// Run tests a consume loop: its scenes, random plans for a part of the budget, and its schedules. found receives the report of a
// violation before its plan shrinks.
func Run(ctx context.Context, h *adapters.Harness, c *config.Config, found func(checker.Report)) (checker.Report, error) {
	if r, isOver, err := replaySchedules(ctx, h, c, found); isOver {
		return r, err
	}
	s := newSuite(h, c)
	r, err := s.Test(ctx, s, found)
	if err != nil || r.Verdict != checker.Pass || c.Plan != "" {
		return r, err
	}
	if !s.hasSchedules() || !c.HasTier(plan.Concurrent) {
		return r, nil
	}
	return s.search(ctx, r, found)
}

// ExtendPass implements [rig.PassExtender].
func (s *suite) ExtendPass(ctx context.Context, r *checker.Report) error {
	r.Scope.HasSchedules = s.hasSchedules()
	s.tellNewestOffset(ctx, r)
	return s.measureWindow(ctx)
}

// Scenes plays the scenes only.
func Scenes(ctx context.Context, h *adapters.Harness, c *config.Config) (checker.Report, error) {
	s := newSuite(h, c)
	s.InsteadOfPlans = func(series *playscenes.Series) (checker.Report, error) { return series.RunScenes(ctx) }
	return s.Test(ctx, s, nil)
}

// Announces reports whether the loop makes its effects through its messages. Otherwise the kit only observes them.
func Announces(ctx context.Context, h *adapters.Harness, c *config.Config) (bool, error) {
	s, _, err := learnOnly(ctx, h, c)
	return s != nil && s.announces.Load(), err
}

// learnOnly gets to know a loop, and plays no further plan. If the test ends before that, it returns no suite, but its report.
func learnOnly(ctx context.Context, h *adapters.Harness, c *config.Config) (learned *suite, r checker.Report, err error) {
	s := newSuite(h, c)
	s.InsteadOfPlans = func(*playscenes.Series) (checker.Report, error) {
		learned = s
		return checker.Report{}, nil
	}
	r, err = s.Test(ctx, s, nil)
	return learned, r, err
}

// Withholding makes a loop lose a message without a change of its code: it gets a duplicate in that message's place.
func Withholding(ctx context.Context, h *adapters.Harness, c *config.Config) (checker.Report, error) {
	s := newSuite(h, c)
	s.InsteadOfPlans = func(series *playscenes.Series) (checker.Report, error) {
		s.withholds = true
		failure, err := series.First(ctx, undisturbed())
		return series.Failure(failure), err
	}
	return s.Test(ctx, s, nil)
}

// SetUp implements [rig.Entry].
func (s *suite) SetUp(ctx context.Context) error {
	c, two := s.Config, s.Sender.New(2).All
	one, other := outgoing(s.Loop, two[0], ""), outgoing(s.Loop, two[1], "")
	s.bodyHasID, s.hasOneKey = !bytes.Equal(one.Body, other.Body), len(one.Key) > 0 && bytes.Equal(one.Key, other.Key)
	switch {
	case !s.bodyHasID && bytes.Equal(one.Key, other.Key) && maps.Equal(one.Headers, other.Headers):
		return s.Errorf("all messages are the same; put the id into the body, the key or a header")
	case c.MessageBody != nil && s.Loop.Body != nil:
		return s.Errorf("both scenarios.Body and the broker's option Body are set; use one")
	case c.ResendsEvents && c.MessageBody == nil:
		return s.Errorf("the option ResendsEvents needs scenarios.Body, which puts the event into the message")
	case c.RedeliveryWindow > plan.FarFuture:
		return s.Errorf("the RedeliveryWindow can be %s at most", observe.Short(plan.FarFuture))
	}
	if err := s.KeepLanes(ctx, atOnce(s.Harness, c), s.furnish); err != nil || s.watch == nil {
		return err
	}
	return s.learnWatches(ctx)
}

// furnish saves the data of a lane that plans will restore. A loop may create its tables when it starts.
func (s *suite) furnish(ctx context.Context, l *rig.Lane) error {
	if s.watch == nil && !s.hasLongLease() && !s.isSerial {
		return nil
	}
	x := s.newExecution(cleanPlan(0), mode{lane: l})
	if err := x.run(ctx, x.startAll, x.waitForDeclaration, x.stop); err != nil {
		return err
	}
	return l.Data.Save(ctx)
}

// Learn implements [rig.Entry].
func (s *suite) Learn(ctx context.Context, t *playscenes.Series) (*checker.Report, error) {
	s.isKnown = true
	failed, err := s.separate(ctx, t)
	for _, step := range []phase{s.watchClosely, s.calibrate} {
		if failed == nil && err == nil {
			err = step(ctx)
		}
	}
	if s.holdsBack { // each try would wait
		s.Forbid(playscenes.ReusedBackends)
	} else if failed == nil && err == nil {
		failed, err = s.TryReuse(ctx, t)
	}
	if failed == nil && err == nil && s.Config.Loop.SkipsPoison {
		failed, err = t.First(ctx, failsForEver())
		s.skips = !s.asides.Load()
	}
	if s.hasSchedules() {
		t.OtherTier = plan.Handler
	}
	if failed == nil {
		return nil, err
	}
	return new(t.Failure(failed)), err
}

// separate finds out whether the loop keeps offsets in its database without the name of their topic. That is right if it reads only
// one topic. But each plan has a topic of its own, so plans side by side would disturb each other. Then only one runs at a time.
func (s *suite) separate(ctx context.Context, t *playscenes.Series) (failed *playscenes.Outcome, err error) {
	if s.Upstream == "" || s.watchesTotal() {
		return nil, nil
	}
	again, err := s.play(ctx, undisturbed(), mode{lane: s.First}) // the first plan had the same offsets, in another topic
	if err != nil || !again.Violated() {
		return nil, err
	}
	s.oneAtATime = true
	return t.First(ctx, undisturbed()) // with new offsets; if this fails, too, the topic is not the reason
}

// Play implements [playscenes.Player].
func (s *suite) Play(ctx context.Context, all []playscenes.Scene) ([]playscenes.Outcome, error) {
	ctx = s.AmongOthers(ctx)
	outcomes, err := playscenes.SideBySide(ctx, all, atOnce(s.Harness, s.Config), func(one playscenes.Scene) (*playscenes.Outcome, error) {
		return s.PlayAlone(ctx, one, s.Allowed())
	}, func(o *playscenes.Outcome) bool { return o.IsProof() || o.HasWaited() })
	for i := range outcomes {
		outcomes[i].Shortcuts |= playscenes.Parallel
	}
	return outcomes, err
}

// needOf says what a plan takes. A plan that crashes the server runs alone, and in the only namespace. A plan that ages the data,
// whose total is watched, or whose loop is serial has its lane to itself.
func (s *suite) needOf(p *plan.Plan) rig.Need {
	n := rig.Need{Slots: 1, OwnLane: s.watchesTotal() || s.hasLongLease() || s.isSerial, WaitsForLane: s.isSerial}
	n.ClosesOthers = slices.ContainsFunc(p.Steps, func(step plan.Step) bool { return step.Fault.OfServer() })
	switch all := atOnce(s.Harness, s.Config); {
	case n.ClosesOthers || s.oneAtATime || !n.OwnLane && slices.ContainsFunc(p.Steps, isClock):
		n.Slots = all
	case n.OwnLane:
		n.Slots = all / rig.MostLanes
	}
	return n
}

// takeOffsets returns the first of more offsets than a plan needs in a partition: each fault can lead to a few probes, and a loop can
// publish, too.
func (s *suite) takeOffsets(p *plan.Plan) int64 {
	n := 20
	for _, step := range p.Steps {
		if n++; step.Verb != plan.PublishStep {
			n += 8 * max(1, step.Rounds)
		}
	}
	return s.offsets.Add(int64(n)) - int64(n)
}

// PlayAlone implements [playscenes.Player].
func (s *suite) PlayAlone(ctx context.Context, one playscenes.Scene, allowed playscenes.Shortcuts) (*playscenes.Outcome, error) {
	need := s.needOf(one.Plan)
	allowed &^= playscenes.ReusedBackends.If(need.ClosesOthers) // the server crashes
	l, leave, err := s.Enter(ctx, need)
	if err != nil {
		return nil, err
	}
	defer leave()
	return s.play(ctx, one, mode{lane: l, begin: s.takeOffsets(one.Plan), allowed: allowed})
}

// PlayPatiently implements [playscenes.Player]. A plan has already waited for long before it calls a message stuck, but not for a long lease.
func (s *suite) PlayPatiently(ctx context.Context, stuck *playscenes.Outcome) (*playscenes.Outcome, error) {
	if r := stuck.Report.Reasons[0]; stuck.Shortcuts.Has(playscenes.Aged) && (r.Invariant == model.EveryMessageEnds || r.Invariant == model.NoLostEffect) {
		return stuck.AddFact(model.LeaseAged, "a long time"), nil
	}
	if restartHelps := !stuck.Log.Has(model.EndsWaiting); restartHelps || !s.ages || s.hasLongLease() || s.Config.LeaseIsKnown {
		return stuck, nil
	}
	if stuck.Unmoved != "" {
		return stuck.AddFact(model.LeaseUnknown, stuck.Unmoved), nil
	}
	return s.tryLongestLease(ctx, stuck)
}

// tryLongestLease finds out whether a stuck message only waits for a lease that the kit has failed to measure.
func (s *suite) tryLongestLease(ctx context.Context, stuck *playscenes.Outcome) (*playscenes.Outcome, error) {
	need := s.needOf(stuck.Scene.Plan)
	need.Slots = atOnce(s.Harness, s.Config)
	l, leave, err := s.Enter(ctx, need)
	if err != nil {
		return nil, err
	}
	defer leave()
	aged, err := s.play(ctx, stuck.Scene, mode{lane: l, begin: s.takeOffsets(stuck.Scene.Plan), assumesLease: observe.LongestLease})
	if err != nil || aged.Violated() || !aged.Shortcuts.Has(playscenes.Aged) {
		return stuck, err
	}
	return stuck.AddFact(model.LeaseLonger, observe.Short(observe.LongestLease)), nil
}
