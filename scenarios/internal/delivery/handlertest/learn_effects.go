package handlertest

import (
	"context"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/jobs"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// learnEffects finds the effects that each message must have.
func (s *suite) learnEffects(ctx context.Context) error {
	if !s.clean.namesEffects && !s.habits.namesRequests.Load() {
		s.Names.Settle(nil, nil)
	} else if err := s.learnNames(ctx); err != nil {
		return err
	}
	twoMessages := newScene("two messages came one after the other", "w1 deliver k1; w1 deliver k2")
	if err := s.workload.prepareOracle(ctx, len(twoMessages.Plan.Keys)); err != nil {
		return err
	}
	var first, second []string
	look := func(ctx context.Context, x *execution) error {
		o, err := x.judge(ctx, twoMessages)
		isProved := err == nil && o.IsProof()
		if isProved && (o.Report.Reasons[0].Invariant == model.AtMostOneEffect || o.Log.Has(deliverylog.ResultShort)) {
			s.clean.seenEarly.KeepEvidence(&o.Report)
			s.Undecided(note.Unconfirmed, o.Report.Reasons[0].Sentence+" The scenes did not show that again. Does the code depend on chance?")
		}
		first, second = x.effectNames(1), x.effectNames(2)
		s.clean.usualEffects = min(s.clean.usualEffects, x.begunDeliveries()[0].effectsSoFar()) // a login is no effect any more
		x.noteIgnoredEffects()
		return err
	}
	if err := s.execute(ctx, twoMessages.Plan, s.quickly(), look); err != nil {
		return err
	}
	occasional := slices.Concat(observe.Without(first, second), observe.Without(second, first))
	s.clean.effectNames = observe.Without(first, occasional)
	s.clean.ownEffects = s.clean.effectNames
	s.SecondHasEffect = len(second) > 0
	if len(occasional) == 0 {
		return nil
	}
	laterOnly := observe.Without(second, first)
	err := s.execute(ctx, twoMessages.Plan, s.quickly(), func(ctx context.Context, x *execution) error { // for another customer
		err := look(ctx, x)
		x.learnSharedEffects(laterOnly)
		return err
	})
	for _, name := range occasional {
		if slices.Contains(first, name) && !slices.Contains(second, name) {
			s.clean.firstOnlyEffects = append(s.clean.firstOnlyEffects, name)
		} else {
			s.Occasional = append(s.Occasional, name)
			s.NotChecked(fmt.Sprintf("a loss of the effect %q, because not each clean message had it", name))
		}
	}
	return err
}

// checkFirstOnlyEffects looks at the effects that only a customer's first message has, such as a welcome mail. The kit does not know
// their rule, so it reports no violation. But the pass is partial if no message had the effect, or if two had it without a fault.
func (x *execution) checkFirstOnlyEffects(title string) {
	hadFault := x.happened(0, deliverylog.WorkerCrashed, deliverylog.LostRequest, deliverylog.LostReply, deliverylog.ServerError,
		deliverylog.NetworkBroken, deliverylog.ServerCrashed, deliverylog.TimePasses)
	for _, name := range x.suite.clean.firstOnlyEffects {
		had := 0
		for k := range x.deliveryCounts {
			if x.hadEffectBeforeCheck(k+1, name) {
				had++
			}
		}
		what := "never happened"
		if had > 1 && !hadFault && !x.suite.Config.MayRepeat {
			what = "happened for two messages"
		} else if had > 0 || len(x.dueMessages()) < len(x.deliveryCounts) {
			continue
		}
		if _, isTold := x.suite.coverage.doubted.LoadOrStore(name+what, true); !isTold {
			x.suite.Undecided(note.FirstOnlyEffect, fmt.Sprintf(`When %s, the effect %q %s, although a customer's clean messages have it once. If that is harmless, let Provider.Effect return "" for it`, title, name, what))
		}
	}
}

// hadEffectBeforeCheck reports whether a message had an effect outside of the kit's final redelivery. A real broker need not make that one.
func (x *execution) hadEffectBeforeCheck(message int, name string) bool {
	delivered := x.find(message, deliverylog.Delivered)
	effects := x.find(message, deliverylog.EffectApplied, deliverylog.KeyedEffect, deliverylog.CommittedEffect)
	return slices.ContainsFunc(effects, func(e deliverylog.Event) bool {
		return e.Detail == name && (jobs.IsOfJob(e) || delivered[e.Delivery-1].Detail != deliverylog.AsCheck)
	})
}

// learnNames compares three messages: the first of a customer, a second one in the same process, and the first in another process. It
// does so twice, because generated words differ between the runs.
func (s *suite) learnNames(ctx context.Context) error {
	var runs [2][3][]string
	m, p := s.quickly().onNewWorkers(), planOf("w1 deliver k1; w1 deliver k2; w2 deliver k3")
	p.Keys = append(p.Keys, model.Key{}) // three messages would get similar ids
	for i := range runs {
		err := s.execute(ctx, p, m, func(ctx context.Context, x *execution) error {
			if err := x.awaitJobs(ctx, func() (jobs.Progress, error) {
				isDone, err := x.hasEffects(ctx)
				return jobs.DoneIf(isDone), err
			}); err != nil {
				return err
			}
			_, err := x.finish(ctx, "")
			runs[i] = [3][]string{x.effectNames(1), x.effectNames(2), x.effectNames(3)}
			s.clean.logins = oncePerProcess(x.providerRequests(1), x.providerRequests(2), x.providerRequests(3))
			return err
		})
		if err != nil {
			return err
		}
	}
	for k := range runs[0] {
		s.Names.Compare(runs[0][k], runs[1][k])
	}
	s.Names.Compare(runs[0][1], runs[0][2])
	first := s.Names.All(runs[0][0])
	second := s.Names.All(runs[0][1])
	elsewhere := s.Names.All(runs[0][2])
	if len(second) == 0 && !s.Watches() { // the scenes will call that a loss
		first = nil
	}
	s.Names.Settle(observe.Without(first, second), oncePerProcess(first, second, elsewhere))
	return nil
}

// oncePerProcess returns what the first message of each process had, and the second one lacked.
func oncePerProcess(first, second, elsewhere []string) []string {
	notInSecond := observe.Without(first, second)
	return observe.Without(notInSecond, observe.Without(notInSecond, elsewhere))
}

func (x *execution) providerRequests(message int) (lines []string) {
	for _, e := range x.find(message, deliverylog.Statement) {
		if e.Connection == 0 {
			lines = append(lines, e.Detail)
		}
	}
	return lines
}

// effectNames reads the plan's own events, because the names in its log are masked.
func (x *execution) effectNames(message int) (names []string) {
	for _, e := range x.find(message, deliverylog.EffectApplied, deliverylog.KeyedEffect, deliverylog.CommittedEffect) {
		names = playscenes.AppendNew(names, e.Detail)
	}
	return names
}
