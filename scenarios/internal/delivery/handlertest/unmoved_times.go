package handlertest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file is for times that a delivery writes and ageing does not move. Aged data is then in a state that waiting never makes.

const toMove = "keep the times that decide in TTLs, or in timestamp columns outside of keys, and take them from the clock"

func (s *suite) surveyTimes(ctx context.Context) error {
	if !s.First.Data.Restores() {
		return nil
	}
	p := planOf("w1 deliver k1")
	deliver := p.Steps[0]
	err := s.execute(ctx, plan.With(p, nil), quickly(), func(ctx context.Context, x *execution) (err error) {
		s.unmoved, err = s.First.Data.Survey(ctx, x.messages, func() error {
			if err := x.extend(ctx, deliver); err != nil {
				return err
			}
			_, err := x.compare(ctx) // which waits for deferred work
			if x.awaitRollbacks(ctx); err == nil && x.holdsLocks() && s.Config.DeferredWork == 0 {
				x.used[0].Kill()
				x.Group.Settle(ctx, timeout.Grace)
			}
			return err
		})
		return err
	})
	if failed, is := errors.AsType[observe.NotAged](err); is {
		s.Observe(fmt.Sprintf("data of a month ago cannot be made (%v)", failed))
		err = nil
	}
	return errors.Join(err, s.restore(ctx))
}

func told(unmoved []observe.Unmoved) string {
	var all []string
	for _, u := range unmoved {
		all = append(all, u.String())
	}
	return fmt.Sprintf("ageing does not move %s; %s", strings.Join(all, "; nor "), toMove)
}

// mayRead reports whether a statement can read a column. A plain INSERT only writes it.
func mayRead(statement string, u observe.Unmoved) bool {
	text := strings.ToUpper(strings.TrimSpace(statement))
	if strings.HasPrefix(text, "INSERT") {
		reads := slices.IndexFunc(strings.Fields(text), func(word string) bool {
			return slices.Contains([]string{"SELECT", "(SELECT", "UPDATE", "RETURNING"}, word)
		})
		if reads < 0 {
			return false
		}
		text = strings.Join(strings.Fields(text)[reads:], " ")
	}
	return observe.Mentions(statement, u.Table) && (observe.Mentions(text, u.Name) || strings.Contains(strings.ReplaceAll(text, "(*)", ""), "*"))
}

// doubtAgedData takes a lost or doubled effect back if the handler has read an unmoved time among moved ones.
func (x *execution) doubtAgedData(o *playscenes.Outcome) {
	if !o.Violated() {
		return
	}
	read := slices.DeleteFunc(slices.Clone(x.suite.unmoved), func(u observe.Unmoved) bool {
		return !slices.ContainsFunc(x.begun(), func(d *delivery) bool {
			for _, stop := range d.Trace() {
				if mayRead(stop.Request.Text, u) {
					return true
				}
			}
			return false
		})
	})
	if len(read) > 0 {
		o.Unmoved = told(read)
	}
	if len(read) > 0 && o.IsProof() && x.Aged() > 0 {
		wrong := map[model.InvariantID]string{model.AtMostOneEffect: "doubled", model.NoLostEffect: "lost"}[o.Report.Reasons[0].Invariant]
		doubt := fmt.Sprintf("an effect was %s on aged data. That proves nothing, because the handler reads a time that stayed: %s", wrong, told(read))
		o.Report, o.Missed = checker.Report{Verdict: checker.Pass, Counts: o.Report.Counts, Plan: o.Report.Plan, Doubts: []string{doubt}}, true
	}
}
