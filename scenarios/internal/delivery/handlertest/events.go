package handlertest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file is for several events about one thing. Message k of each plan is the event k of the test's list, and each plan ends with
// all of them. So only the result of the whole story is judged.

// eventWorkload has what clean deliveries show of the events.
type eventWorkload struct {
	*suite
	ofEvent []profileOfEvent
	// The number of events that have an effect, by its name, in the clean orders with the fewest and the most.
	fewest, most map[string]int
}

type profileOfEvent struct {
	requests                  []request
	effectStops, usualEffects int
}

// surveyStory rehearses the story first, because a handler often orders events by their own times.
func (*eventWorkload) surveyStory(ctx context.Context, x *execution, deliver func() error) error {
	reset := func() error { return x.reset(ctx) }
	if err := x.Lane.Data.Rehearse(ctx, x.messages, deliver, reset); err != nil {
		return err
	}
	return x.SurveyTimes(ctx, x.messages, deliver)
}

// prepareOracle has nothing to do, because each plan has the events that the oracle has learned with the watches.
func (*eventWorkload) prepareOracle(context.Context, int) error { return nil }

// orderOfCheck has the oldest event last, because a newer one would repair what an older one undoes.
func (s *eventWorkload) orderOfCheck(n int) []int {
	order := s.firstKeys(n)
	slices.Reverse(order)
	return order
}

func (s *eventWorkload) learnOldData(ctx context.Context) error {
	return s.learnWindow(ctx, s.lateDuplicate, s.measureWindow)
}

func (s *eventWorkload) measureWindow(ctx context.Context) (observe.Span, error) {
	probe := s.windowProbe(ctx, s.lateDuplicate, s.quickly())
	return s.MeasureWindow(probe, func(time.Duration) rig.WindowProbe { return probe })
}

func (s *eventWorkload) usualRequests(message int) []request {
	if message > len(s.ofEvent) { // not learned yet
		return nil
	}
	return s.ofEvent[message-1].requests
}

// story returns the steps that deliver one message, or all events in their order. first is appended to the first step.
func (s *suite) story(first string) string {
	return strings.Replace(inOrder(s.firstKeys(max(len(s.Config.Events), 1))...), "k1", "k1"+first, 1)
}

// firstKeys returns the numbers of the first n messages: 1 to n.
func (s *suite) firstKeys(n int) (keys []int) {
	for k := range n {
		keys = append(keys, k+1)
	}
	return keys
}

func inOrder(keys ...int) string {
	var steps []string
	for _, k := range keys {
		steps = append(steps, fmt.Sprintf("w1 deliver k%d", k))
	}
	return strings.Join(steps, "; ")
}

// afterEvents returns steps that deliver the events of done, followed by format. In format, k# stands for the message key.
func afterEvents(done []int, format string, key int) string {
	steps := strings.ReplaceAll(format, "k#", fmt.Sprint("k", key))
	return strings.TrimPrefix(inOrder(done...)+"; "+steps, "; ")
}

// ordersOfEvents returns each order in which the events may come, the listed one first.
func (s *suite) ordersOfEvents() [][]int {
	n := len(s.Config.Events)
	if s.Config.KeepsOrder {
		return [][]int{s.firstKeys(n)}
	}
	orders := [][]int{nil}
	for k := n; k > 0; k-- {
		var longer [][]int
		for _, order := range orders {
			for at := range len(order) + 1 {
				longer = append(longer, slices.Insert(slices.Clone(order), at, k))
			}
		}
		orders = longer
	}
	return orders
}

// comesTooEarly reports whether the sender would still wait for an earlier event.
func (x *execution) comesTooEarly(s *plan.Step) bool {
	isOpen := func(k int) bool { return !x.happened(k, deliverylog.Acknowledged) }
	return x.suite.input.isOrdered && slices.ContainsFunc(x.suite.firstKeys(s.Key-1), isOpen)
}

// cleanResult delivers the events in an order. If n is 1, message 1 stands for all events. An event that the handler refuses
// comes again after the others.
func (s *eventWorkload) cleanResult(ctx context.Context, x *execution, n int, order []int, pause time.Duration) (result observe.Result, err error) {
	events := s.firstKeys(len(x.deliveryCounts))
	if at := slices.Index(order, 1); n == 1 && at >= 0 {
		order = slices.Concat(order[:at], events, order[at+1:])
	}
	for _, k := range order {
		if k == observe.Pause {
			err = x.letTimePass(ctx, pause)
		} else {
			err = x.extend(ctx, plan.Step{Worker: 1, Verb: model.Deliver, Key: k})
		}
		if err = cmp.Or(err, x.jobs.AwaitCleanEvent(ctx)); err != nil {
			return nil, err
		}
	}
	for _, k := range events {
		if len(order) > 0 && !x.happened(k, deliverylog.Acknowledged) {
			if err := cmp.Or(x.deliverUntilDone(ctx, k, ""), x.jobs.AwaitCleanEvent(ctx)); err != nil {
				return nil, err
			}
			if !x.happened(k, deliverylog.Acknowledged) {
				return nil, fmt.Errorf("%w\nThat was the event %s, after all that are listed before it", x.refused(k), s.kind(k))
			}
		}
	}
	return x.Lane.Data.Read(ctx, x.messages)
}

func (s *eventWorkload) learn(ctx context.Context) error {
	var names [2][][]string
	m := s.quickly()
	s.clean.deliveryTime, s.clean.workTime = hangTimeout, hangTimeout
	for i := range names {
		m = m.withIf(playscenes.ReusedWorkers, i > 0) // so that the second story lacks a login
		m.keepsNewWorkers = true
		err := s.execute(ctx, planOf(s.story("")), m, func(ctx context.Context, x *execution) error {
			earlier := s.ofEvent
			s.ofEvent = nil
			for k, d := range x.begunDeliveries() {
				e := profileOfEvent{requests: x.requestsOf(d), effectStops: d.effectsSoFar()}
				if k < len(earlier) {
					markOccasional(e.requests, earlier[k].requests)
					e.usualEffects = earlier[k].effectStops
				}
				s.ofEvent = append(s.ofEvent, e)
				s.clean.repeats = max(s.clean.repeats, search.Repeats(d.Trace()))
				if d.isRemote() {
					s.clean.sendsHTTP = true
				}
			}
			s.clean.deliveryTime = min(s.clean.deliveryTime, x.Now()/time.Duration(len(x.deliveryCounts)))
			s.clean.workTime = min(s.clean.workTime, x.longestSilence()-x.Group.Lost)
			_, err := x.compare(ctx)
			if err == nil {
				names[i], err = x.effectsOfEvents(ctx)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	for k, e := range s.ofEvent {
		s.Names.Compare(names[0][k], names[1][k])
		if len(e.requests) > len(s.clean.requests) {
			s.clean.requests = e.requests
		}
	}
	first, second := s.Names.All(slices.Concat(names[0]...)), s.Names.All(slices.Concat(names[1]...))
	s.Names.Settle(observe.Without(first, second), observe.Without(first, second))
	if len(second) == 0 && !s.Watches() {
		return s.Errorf("the events have no effect that the kit can see; watch your data with Database.Watch, and say with Expect what it must show")
	}
	if len(second) > 0 {
		if err := s.countCleanEffects(ctx); err != nil {
			return err
		}
	}
	key := 1 + slices.IndexFunc(s.ofEvent, func(e profileOfEvent) bool { return len(e.requests) == len(s.clean.requests) })
	return s.findSharedLock(ctx, afterEvents(s.firstKeys(key-1), "w1 deliver k# held=1; w2 deliver k#", key))
}

// countCleanEffects finds out how many events have each effect, in each order.
func (s *eventWorkload) countCleanEffects(ctx context.Context) error {
	var countsByOrder []map[string]int
	var replays []string
	for _, order := range s.input.orders {
		err := s.execute(ctx, plan.With(planOf(s.story("")), nil), s.quickly(), func(ctx context.Context, x *execution) error {
			_, err := s.cleanResult(ctx, x, len(order), order, 0)
			names, readErr := x.effectsOfEvents(ctx)
			countsByOrder = append(countsByOrder, countByName(names))
			for k, d := range x.begunDeliveries() {
				if slices.IsSorted(order) && k < len(s.ofEvent) { // a login is no effect any more
					s.ofEvent[k].usualEffects = min(s.ofEvent[k].usualEffects, d.effectsSoFar())
				}
			}
			replays = append(replays, x.replays(0)...)
			x.noteIgnoredEffects()
			return cmp.Or(err, readErr)
		})
		if err != nil {
			return err
		}
	}
	fewest, most := map[string]int{}, map[string]int{}
	for _, counts := range countsByOrder {
		for name, n := range counts {
			fewest[name], most[name] = n, max(most[name], n)
			for _, other := range countsByOrder {
				fewest[name] = min(fewest[name], other[name])
			}
			if fewest[name] < n {
				s.Undecided(note.OrderMatters, fmt.Sprintf("how often the effect %q happens depends on the order of the events. If they cannot overtake each other, use the option InOrder", name))
			}
		}
	}
	s.fewest, s.most = fewest, most
	for name, n := range most {
		if n > 1 {
			s.clean.ownEffects = append(s.clean.ownEffects, name)
		}
		if n == 1 && !slices.Contains(replays, name) {
			s.clean.sharedEffects = append(s.clean.sharedEffects, name)
		}
	}
	return nil
}

// effectsOfEvents returns the names of the effects that each event has announced or sent.
func (x *execution) effectsOfEvents(ctx context.Context) (byEvent [][]string, err error) {
	rows, err := x.committed(ctx)
	for k, m := range x.messages.All {
		names := x.effectNames(k + 1)
		for _, row := range rows[observe.RowID(m.Event)] {
			names = playscenes.AppendNew(names, row.Name)
		}
		byEvent = append(byEvent, names)
	}
	return byEvent, err
}

func countByName(byEvent [][]string) map[string]int {
	counts := map[string]int{}
	for _, name := range slices.Concat(byEvent...) {
		counts[name]++
	}
	return counts
}

// result judges the whole story, once all events are acknowledged. It logs the finding at the event that was acknowledged last.
func (s *eventWorkload) result(ctx context.Context, x *execution) (events []deliverylog.Event, right bool, err error) {
	if len(x.dueMessages()) < len(x.deliveryCounts) {
		return nil, true, nil
	}
	finding, err := s.countEffects(ctx, x)
	if err == nil && s.Watches() && finding.What != deliverylog.ResultShort {
		var found observe.Result
		if found, err = x.Lane.Data.Read(ctx, x.messages); err == nil {
			err = s.AskOracle(s.deliverCleanly, func(o *observe.Oracle) error {
				if watched := o.JudgeEvents(found, x.timeline()); watched.What != deliverylog.ResultMatches {
					finding = watched
				}
				return nil
			})
		}
	}
	acks := x.find(0, deliverylog.Acknowledged)
	finding.Message = acks[len(acks)-1].Message
	return []deliverylog.Event{finding}, finding.What == deliverylog.ResultMatches, err
}

// countEffects counts the events that had each effect. The judge of the log sees only the repeats of one event.
func (s *eventWorkload) countEffects(ctx context.Context, x *execution) (deliverylog.Event, error) {
	finding := deliverylog.Event{What: deliverylog.ResultMatches}
	names, err := x.effectsOfEvents(ctx)
	found := countByName(names)
	// After a fault or the end of a lease, one event may make an effect that another one has made and not recorded.
	mayRepeat := x.happened(0, append(faultsOfConnections(), deliverylog.ServerError, deliverylog.TimePasses)...) ||
		(!s.Claimless && x.Now() > s.times.minLease/2)
	for _, name := range slices.Sorted(maps.Keys(s.most)) {
		isExternal := slices.ContainsFunc(x.find(0, deliverylog.EffectApplied), func(e deliverylog.Event) bool { return e.Detail == name })
		tell := func(expected int) string {
			return fmt.Sprintf("%s: expected for %d of the events, found for %d", cmp.Or(name, "the effect"), expected, found[name])
		}
		if found[name] < s.fewest[name] {
			return deliverylog.Event{What: deliverylog.ResultShort, Detail: tell(s.fewest[name])}, err
		}
		if found[name] > s.most[name] && !(isExternal && mayRepeat) {
			finding = deliverylog.Event{What: deliverylog.ResultBeyond, Detail: tell(s.most[name])}
		}
	}
	return finding, err
}

// findClaim crashes each event at each of its stops, until one leaves a claim.
func (s *eventWorkload) findClaim(ctx context.Context) error {
	for k, e := range s.ofEvent {
		for _, at := range e.places() {
			s.times.claim = claimPlace{k + 1, at}
			if ends, err := s.claimProbe(ctx, probing).Ends(0); err != nil || !ends {
				return s.probeClaim(ctx)
			}
		}
	}
	s.Claimless = true
	s.reportNoLease()
	return nil
}

// places lists where a delivery may hold a claim.
func (e profileOfEvent) places() (places []string) {
	if e.effectStops > 0 {
		places = append(places, "point=before-effect")
	}
	for i := 1; i < len(e.requests); i++ {
		places = append(places, fmt.Sprint("request=", i+1))
	}
	return places
}
