package stores

import (
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/spec"
)

// effectCounter counts the effects of one message. A message that was DONE and then forgotten counts as a new message
// when it comes again, so it may have a second effect. An expired claim does not make a message new, even if the store
// keeps no record of it.
type effectCounter struct {
	key              model.Key
	born, rows       int
	asked, done      bool
	amount, expected int64
}

// noteDoubt comes before an operation that meets a record in one of several states. A call of unknown outcome may have made it
// DONE, and this one may find it forgotten.
func (c *effectCounter) noteDoubt(rules *spec.Rules, before spec.Possible, e *spec.Event) {
	c.done = c.done || len(before) > 1 && slices.ContainsFunc(before, func(s spec.KeyState) bool {
		return s.State == model.Done && slices.ContainsFunc(rules.Step(nil, s, e), func(next spec.KeyState) bool { return next.Born != s.Born })
	})
}

func (c *effectCounter) add(e *spec.Event, after spec.KeyState, out *Judgement) {
	if c.done && after.Born != c.born {
		c.end(out)
	}
	c.born, c.done = after.Born, c.done || after.State == model.Done
	if e.Effect.ID == "" || e.Rows < 0 {
		return
	}
	c.asked = true
	c.rows += e.Rows
	c.amount += int64(e.Rows) * e.Effect.Amount
	if e.Rows > 0 && c.expected == 0 {
		c.expected = e.Effect.Amount
	}
}

func (c *effectCounter) end(out *Judgement) {
	if !c.asked {
		*c = effectCounter{key: c.key}
		return
	}
	one := checker.Effects{Amount: c.amount, Expected: c.expected, Extra: max(c.rows-1, 0)}
	switch c.rows {
	case 0:
		one.None++
	case 1:
		one.Once++
	default:
		one.More++
	}
	out.Effects.Add(one)
	if out.ByKey != nil {
		of := out.ByKey[c.key]
		of.Add(one)
		out.ByKey[c.key] = of
	}
	*c = effectCounter{key: c.key}
}

// countEffects counts the effects of a key without a known order of its operations. It cannot tell when the message was
// forgotten, so all effects count as those of one message.
func countEffects(g *keyGroup, out *Judgement) {
	all := effectCounter{key: g.key}
	for _, e := range g.events {
		all.add(e, spec.KeyState{}, out)
	}
	all.end(out)
}
