package handlertest

import (
	"context"
	"strings"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
)

// Player lets tests that need package pgtest play single plans.
type Player struct {
	*suite
	series *playscenes.Series
}

// WithPlayer calls do once the handler is learned and calibrated.
func WithPlayer(ctx context.Context, h adapters.Harness, do func(Player)) error {
	c := &config.Config{Lease: config.HandlerLease, Budget: time.Second}
	play := func(s *suite, series *playscenes.Series) (checker.Report, error) {
		do(Player{s, series})
		return checker.Report{}, nil
	}
	_, err := subject{h: &h, c: c, insteadOfPlans: play}.test(ctx)
	return err
}

// Steps plays steps as the search does.
func (p Player) Steps(ctx context.Context, steps string) (*deliverylog.Log, error) {
	o, err := p.play(ctx, newScene("", steps), p.quickly())
	if err != nil {
		return nil, err
	}
	return o.Log, nil
}

// Confirm returns whether the test goes on after a violation, and with which doubts.
func (p Player) Confirm(ctx context.Context, o *playscenes.Outcome) (goesOn bool, doubts string) {
	failed, err := p.series.Confirm(ctx, o)
	return failed == nil && err == nil, strings.Join(p.series.Inconclusive("").Doubts, "\n")
}
