package selfcheck

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/spec"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// saboteur makes a correct store wrong in one way.
type saboteur struct {
	name string    // what the spoiled store does
	tier plan.Tier // whose plans show it; empty: the stepped tier
	// on lists operations. The store must offer one of them, or the saboteur has nothing to spoil.
	on []model.Kind
	// needs lists situations that every run has to reach with this store, because the difference shows only there.
	needs spec.Situations
	// excused says why the contract allows what the saboteur does. Nil or an empty text: it does not.
	excused func(target.Profile) string
	// spoil is called once for each namespace.
	spoil func(target.Profile) spoiled
}

// spoiled is one namespace of a spoiled store. A nil function spoils nothing.
type spoiled struct {
	call    func(ctx context.Context, h handle, c *target.Call) error
	effects func([]model.Applied) []model.Applied
}

// handle is a worker's way to the real store.
type handle struct {
	do    target.Caller
	alive context.Context // done when the worker crashes
}

// whyNot says why a saboteur cannot show anything with this target. It is empty if it can.
func (s *saboteur) whyNot(t target.Target, p target.Profile) string {
	if !slices.ContainsFunc(s.on, func(k model.Kind) bool { return slices.Contains(p.Operations, k) }) {
		return cmp.Or(t.WhyUnchecked(s.on, p.Plugged), "it has claims")
	}
	if s.excused != nil {
		if why := s.excused(p); why != "" {
			return why
		}
	}
	possible := p.RequiredSituations()
	var unsure []string
	for _, name := range s.needs.Names() {
		if !slices.Contains(possible, name) {
			unsure = append(unsure, name)
		}
	}
	if len(unsure) > 0 {
		return "a run need not reach: " + strings.Join(unsure, ", ")
	}
	return ""
}

// spoilTarget returns the target with the saboteur in front of it.
func (s *saboteur) spoilTarget(t target.Target, p target.Profile) target.Target {
	spaces := adapters.PerNamespace(func() spoiled { return s.spoil(p) })
	t.Intercept = func(env adapters.Env, do target.Caller) target.Caller {
		space := spaces.Get(env.Namespace)
		if space.call == nil {
			return do
		}
		return func(ctx context.Context, c *target.Call) error { return space.call(ctx, handle{do, env.Alive}, c) }
	}
	h := *t.Harness
	t.Harness = &h
	if read := h.Effects; read != nil {
		h.Effects = func(ctx context.Context, namespace string) ([]model.Applied, error) {
			found, err := read(ctx, namespace)
			if space := spaces.Get(namespace); space.effects != nil {
				found = space.effects(found)
			}
			return found, err
		}
	}
	return t
}
