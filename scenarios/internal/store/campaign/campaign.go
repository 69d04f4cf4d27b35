// Package campaign tests one store. [New] learns the store's facts, [Campaign.Run] goes through the table in phases.go, and
// [Campaign.Report] shrinks a failure and goes on past it. Each plan gets its verdict in play.go.
package campaign

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/intime"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// Campaign is one run through the phases. A test has several if it begins again, for example after a finding.
type Campaign struct {
	facts
	Target  target.Target
	Config  *config.Config
	Planner *generate.Planner
	// Found receives the report of a violation before its plan shrinks, and that of a finding before the run goes on; nil: unused.
	Found func(checker.Report)

	spoiled         bool                 // see Again
	reusesSessions  bool                 // see confirmOnFreshSessions
	outside         outside              // known once a plan has failed
	blocked         *diagnose.Failure    // nil: the campaign has not assumed that a crash blocks a message
	blockedReasons  []checker.Reason     // of that failure, with their statements
	alsoBlocked     []checker.FurtherRow // of that failure
	named           []string             // see handwrittenNames
	budgetEnds      time.Time            // after a finding, only the phases that the table needs go on then; zero: all do
	earlierFindings int                  // of the test's earlier campaigns
	announced       []string             // see announce

	started    time.Time
	runStarted time.Time    // after the probes
	slowTicks  atomic.Int64 // for how long the store has been slow
	repeater   intime.Repeater
}

func newCampaign(f facts, t target.Target, c *config.Config) *Campaign {
	t = withoutUnstorableKeys(t, &f.found)
	profile := target.NewProfile(t, f.found)
	profile.CallsInTime = f.callsInTime
	g := &Campaign{facts: f, Target: t, Config: c, Planner: generate.NewPlanner(profile), started: time.Now(), runStarted: time.Now()}
	g.repeater.Patience = c.ProcessorTimeout()
	g.repeater.IsBusy = c.MachineIsBusy
	return g
}

// Run goes through the phases, and confirms a failure. If go test's timeout ends it, the result so far counts.
func (g *Campaign) Run(ctx context.Context) (*Totals, error) {
	total, err := g.runPhases(ctx, !g.needsFreshSessions)
	if err == nil {
		total, err = g.confirmOnFreshSessions(ctx, total)
	}
	if duration := g.Config.LongRun(); duration > 0 {
		g.say(g.progressLine(total, duration))
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		total.missed.byTest = true
		return total, nil
	}
	return total, err
}
