package selfcheck

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/handlertest"
)

// handlerSaboteur makes a correct handler wrong in one way.
type handlerSaboteur struct {
	name string
	// announced says that it works only on effects that the handler announces with Apply or ApplyTx.
	announced bool
	repeats   bool // all that it does is to repeat an effect
	spoil     func(adapters.Handler, *past) adapters.Handler
}

// past is what all workers of a spoiled handler know about the messages.
type past struct {
	mu         sync.Mutex
	deliveries map[string]int
	running    map[string]int
	failed     map[string]bool
}

func (p *past) do(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
}

var errFailedBefore = errors.New("this message has failed before")

func handlerSaboteurs() []handlerSaboteur {
	return []handlerSaboteur{
		{"gives a message another id when it comes again", true, true, func(h adapters.Handler, p *past) adapters.Handler {
			return func(ctx context.Context, m adapters.Message) error {
				p.do(func() {
					if p.deliveries[m.ID]++; p.deliveries[m.ID] > 1 {
						m.ID = fmt.Sprintf("%s-%d", m.ID, p.deliveries[m.ID])
					}
				})
				return h(ctx, m)
			}
		}},
		{"takes a message for done once it has seen it", false, false, func(h adapters.Handler, p *past) adapters.Handler {
			return func(ctx context.Context, m adapters.Message) error {
				seen := 0
				if p.do(func() { seen = p.deliveries[m.ID]; p.deliveries[m.ID]++ }); seen > 0 {
					return nil
				}
				return h(ctx, m)
			}
		}},
		{"swallows its errors", false, false, func(h adapters.Handler, _ *past) adapters.Handler {
			return func(ctx context.Context, m adapters.Message) error {
				_ = h(ctx, m)
				return nil
			}
		}},
		{"acknowledges a message that another worker still has", false, false, func(h adapters.Handler, p *past) adapters.Handler {
			return func(ctx context.Context, m adapters.Message) error {
				others := 0
				p.do(func() { others = p.running[m.ID]; p.running[m.ID]++ })
				defer p.do(func() { p.running[m.ID]-- })
				if others > 0 {
					return nil
				}
				return h(ctx, m)
			}
		}},
		{"does not make the effect", true, false, func(h adapters.Handler, _ *past) adapters.Handler {
			return func(ctx context.Context, m adapters.Message) error {
				return h(ctx, adapters.NewMessage(m.ID, m.Body, repeated{m, 0}))
			}
		}},
		{"makes the effect twice", true, true, func(h adapters.Handler, _ *past) adapters.Handler {
			return func(ctx context.Context, m adapters.Message) error {
				return h(ctx, adapters.NewMessage(m.ID, m.Body, repeated{m, 2}))
			}
		}},
		{"refuses a message for ever once it has failed", false, false, func(h adapters.Handler, p *past) adapters.Handler {
			return func(ctx context.Context, m adapters.Message) error {
				failed := false
				p.do(func() { failed = p.failed[m.ID] })
				if failed {
					return errFailedBefore
				}
				err := h(ctx, m)
				p.do(func() { p.failed[m.ID] = err != nil })
				return err
			}
		}},
	}
}

// RunHandler is [Run] for a message handler.
func RunHandler(ctx context.Context, h *adapters.Harness, c *config.Config) (*Result, error) {
	announces, err := handlertest.Announces(ctx, h, c)
	if err != nil {
		return nil, err
	}
	var all []spoiledHarness
	for _, s := range handlerSaboteurs() {
		spoiled, p := *h, &past{deliveries: map[string]int{}, running: map[string]int{}, failed: map[string]bool{}}
		spoiled.OpenHandler = func(ctx context.Context, env adapters.Env) (adapters.Handler, error) {
			handle, err := h.OpenHandler(ctx, env)
			if err != nil {
				return nil, err
			}
			return s.spoil(handle, p), nil
		}
		whyNot := ""
		if s.announced && !announces {
			whyNot = "the kit only observes the effects, so it cannot spoil them"
		} else if s.repeats && c.MayRepeat {
			whyNot = "the option AtLeastOnce accepts repeated effects"
		}
		all = append(all, spoiledHarness{name: s.name, whyNot: whyNot, harness: &spoiled})
	}
	return runScenes(ctx, "handler", handlertest.Scenes, handlertest.Run, h, all, c)
}
