package handlertest

import (
	"context"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
)

// learnEffects finds the effects that each message must have.
func (s *suite) learnEffects(ctx context.Context) error {
	var perProcess []string
	if s.namesEffects || s.namesRequests.Load() {
		var err error
		if perProcess, err = s.learnNames(ctx); err != nil {
			return err
		}
	}
	s.Names.Settle(perProcess)
	two := named("", "w1 deliver k1; w1 deliver k2")
	if err := s.prepareOracle(ctx, len(two.Plan.Keys)); err != nil {
		return err
	}
	return s.execute(ctx, two.Plan, quickly(), func(ctx context.Context, x *execution) error {
		_, err := x.judge(ctx, two)
		first, second := x.effectNames(1), x.effectNames(2)
		occasional := slices.Concat(observe.Without(first, second), observe.Without(second, first))
		for _, name := range occasional { // such as a welcome mail
			s.NotChecked(fmt.Sprintf("a loss of the effect %q, because only one of two clean messages of a customer had it", name))
		}
		s.effectNames, s.SecondHasEffect = observe.Without(first, occasional), len(second) > 0
		return err
	})
}

// learnNames compares three messages: the first of a customer, a second one in the same process, and the first in another process. It
// does so twice, because generated words differ between the runs.
func (s *suite) learnNames(ctx context.Context) (perProcess []string, err error) {
	var runs [2][3][]string
	m, p := quickly(), planOf("w1 deliver k1; w1 deliver k2; w2 deliver k3")
	m.fresh, p.Keys = true, append(p.Keys, model.Key{}) // three messages would get similar ids
	for i := range runs {
		err := s.execute(ctx, p, m, func(ctx context.Context, x *execution) error {
			if err := x.awaitDeferred(ctx, func() (bool, error) { return x.hasCountedEffects(ctx) }); err != nil {
				return err
			}
			_, err := x.finish(ctx, "")
			runs[i] = [3][]string{x.effectNames(1), x.effectNames(2), x.effectNames(3)}
			s.logins = oncePerProcess(x.providerRequests(1), x.providerRequests(2), x.providerRequests(3))
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	for k := range runs[0] {
		s.Names.Compare(runs[0][k], runs[1][k])
	}
	s.Names.Compare(runs[0][1], runs[0][2])
	first, second, elsewhere := s.Names.All(runs[0][0]), s.Names.All(runs[0][1]), s.Names.All(runs[0][2])
	if len(second) == 0 && !s.Watches() { // the scenes will call that a loss
		return nil, nil
	}
	return oncePerProcess(first, second, elsewhere), nil
}

func oncePerProcess(first, second, elsewhere []string) []string {
	notInSecond := observe.Without(first, second)
	return observe.Without(notInSecond, observe.Without(notInSecond, elsewhere))
}

func (x *execution) providerRequests(message int) (lines []string) {
	for _, e := range x.find(message, model.Statement) {
		if e.Connection == 0 {
			lines = append(lines, e.Detail)
		}
	}
	return lines
}

// effectNames reads the plan's own events, because the names in its log are masked.
func (x *execution) effectNames(message int) (names []string) {
	for _, e := range x.find(message, model.EffectApplied, model.KeyedEffect, model.CommittedEffect) {
		names = playscenes.AppendNew(names, e.Detail)
	}
	return names
}
