package handlertest_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/handlertest"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// The handler is right, so the violation that the suite is told of never happens again.
func TestOnlyShownCauseExplainsViolation(t *testing.T) {
	for name, c := range map[string]struct {
		invariant            model.InvariantID
		shares, aged, byRows bool
		doubt                string // empty: nothing explains the violation
	}{
		"stuck":                            {invariant: model.EveryMessageEnds},
		"stuck with a shared client":       {invariant: model.EveryMessageEnds, shares: true, doubt: "each other's connections"},
		"doubled with a shared client":     {invariant: model.AtMostOneEffect, shares: true},
		"stuck once, with restored rows":   {invariant: model.EveryMessageEnds, byRows: true, doubt: "control runs"},
		"doubled once, with restored rows": {invariant: model.AtMostOneEffect, byRows: true, doubt: "control runs"},
		"doubled once, and with aged data": {invariant: model.AtMostOneEffect, aged: true, doubt: "happened with aged data"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var shared atomic.Pointer[redis.Client]
			var isLearned atomic.Bool
			h := redistest.Handler(t, func(own *redis.Client) scenarios.Handler {
				shared.Store(own)
				return func(ctx context.Context, m scenarios.Message) error {
					rdb := own
					if c.shares && isLearned.Load() {
						rdb = shared.Load()
					}
					if err := rdb.Get(ctx, "settings").Err(); err != redis.Nil {
						return err
					}
					return m.WithKey(m.ID).Apply(ctx)
				}
			})
			err := handlertest.WithPlayer(t.Context(), h, func(p handlertest.Player) {
				isLearned.Store(true)
				explains, doubt := p.Confirm(t.Context(), &playscenes.Outcome{
					Scene: playscenes.Named(plan.Handler, 2, "", "w1 deliver k1"), Log: &deliverylog.Log{},
					Shortcuts: playscenes.Aged.If(c.aged) | playscenes.RestoredRows.If(c.byRows),
					Report:    checker.Report{Verdict: checker.Violated, Reasons: []checker.Reason{{Invariant: c.invariant}}},
				})
				if explains != (c.doubt != "") || !strings.Contains(doubt, c.doubt) {
					t.Errorf("explained: %v, with the doubt %q; want %q", explains, doubt, c.doubt)
				}
			})
			if err != nil {
				t.Fatal(err)
			}
		})
	}
}

func TestControlRunsDecideAboutShortcut(t *testing.T) {
	for name, c := range map[string]struct {
		with, without int // the effects of a message
		isBlamed      bool
	}{
		"doubled only with it":    {with: 2, without: 1, isBlamed: true},
		"doubled without it, too": {with: 2, without: 2},
		"another violation":       {with: 0, without: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var isLearned atomic.Bool
			h := scenarios.InProcess(func() scenarios.Handler {
				return func(ctx context.Context, m scenarios.Message) (err error) {
					effects := 1
					if ageing.TakeShortcut(ctx) != nil {
						effects = c.with
					} else if isLearned.Load() {
						effects = c.without
					}
					for i := 0; i < effects && err == nil; i++ {
						err = m.WithKey(m.ID + strings.Repeat("+", i)).Apply(ctx)
					}
					return err
				}
			})
			err := handlertest.WithPlayer(t.Context(), h, func(p handlertest.Player) {
				isLearned.Store(true)
				explains, doubt := p.Confirm(t.Context(), &playscenes.Outcome{
					Scene: playscenes.Named(plan.Handler, 2, "", "w1 deliver k1"), Log: &deliverylog.Log{}, Shortcuts: playscenes.RestoredRows,
					Report: checker.Report{Verdict: checker.Violated, Reasons: []checker.Reason{{Invariant: model.AtMostOneEffect}}},
				})
				if (explains && doubt == "") != c.isBlamed {
					t.Errorf("explained: %v, with the doubt %q", explains, doubt)
				}
			})
			if err != nil {
				t.Fatal(err)
			}
		})
	}
}
