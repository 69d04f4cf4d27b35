package scenarios

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unicode"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/textfile"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/handlertest"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/looptest"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/relaytest"
	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
	"github.com/effectonce/effectonce/scenarios/internal/engine/zones"
	"github.com/effectonce/effectonce/scenarios/internal/experiment"
	"github.com/effectonce/effectonce/scenarios/internal/output/report"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/campaign"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// Explore does what [Test] does, without a testing.T: it works in a main function. An error says that the harness or the
// settings are unusable. Violations of the store are in the report. Explore neither writes failing plans to testdata nor runs
// those that are there.
func Explore(ctx context.Context, h Harness, opts ...Option) (checker.Report, error) {
	h.Name = escapeControls(cmp.Or(h.Name, defaultName(&h)))
	if other, err := worker.ServeIfWorker(targetOf(&h)); err != nil {
		return checker.Report{}, err
	} else if other != "" {
		return checker.Report{
			Schema: checker.Schema, Store: h.Name, Verdict: checker.Inconclusive,
			Limit: "nothing ran, because this process is a worker of " + other,
		}, nil
	}
	c, err := settings(opts, false)
	if err != nil {
		return checker.Report{}, err
	}
	if err := report.Begin(c, h.Name, h.Name, ""); err != nil {
		return checker.Report{}, err
	}
	r, err := verify(ctx, targetOf(&h), c)
	const keepFailed = false
	return r, errors.Join(err, report.End(&r, h.Name, err, c, keepFailed))
}

func defaultName(h *Harness) string {
	if tierOf(h) == "" {
		return "store"
	}
	return "handler"
}

// escapeControls keeps a name from steering the terminal, because each message and each error begins with it.
func escapeControls(name string) string {
	if !strings.ContainsFunc(name, unicode.IsControl) {
		return name
	}
	quoted := strconv.Quote(name)
	return quoted[1 : len(quoted)-1]
}

// targetOf is the first step of each run, also in a worker process. So it learns which secrets the run could meet.
func targetOf(h *Harness) target.Target {
	if secrets.KnowEnvironment(os.Environ()); h.Process != nil {
		secrets.KnowEnvironment(h.Process.Env)
	}
	return target.Target{Harness: h}
}

func settings(opts []Option, short bool) (*config.Config, error) {
	c, err := config.New(opts, short)
	if err != nil {
		return nil, textfile.Shorten(err)
	}
	return c, c.Locate(testing.Testing())
}

func verify(ctx context.Context, t target.Target, c *config.Config) (checker.Report, error) {
	ctx, meter := activity.New(zones.WithSessions(ctx))
	if say := c.Progress; say != nil {
		c.Progress = func(line string) { say(inert(line)) }
	}
	defer tellProgress(meter, t.Harness, c)()
	r, spoiled, err := interference.Run(ctx, func(ctx context.Context) (checker.Report, error) { return keepViolation(ctx, t, c) })
	if spoiled != "" {
		seen := r
		r, err = checker.Report{
			Schema: checker.Schema, Store: t.Name, Scenario: string(tierOf(t.Harness)), Seed: c.Seed, Verdict: checker.Inconclusive, Limit: spoiled,
		}, nil
		r.KeepEvidence(&seen)
	}
	err = addProgress(ctx, meter, &r, err)
	r.Stated = append(c.Stated(), r.Stated...)
	hideSecrets(&r)
	r.Limit = inert(r.Limit)
	noteCause(ctx, c, &r)
	demandComplete(c, &r)
	return r, textfile.Shorten(withInertText(secrets.Mask(err)))
}

func tierOf(h *Harness) plan.Tier {
	switch {
	case h.Loop != nil && h.Loop.OpenWriter != nil:
		return plan.Relay
	case h.Loop != nil:
		return plan.Loop
	case h.OpenHandler != nil:
		return plan.Handler
	}
	return ""
}

// hideSecrets masks the sentences that come from no log, and may quote an error.
func hideSecrets(r *checker.Report) {
	r.Limit, r.AfterFindings = secrets.Hide(r.Limit), secrets.Hide(r.AfterFindings)
	for _, sentences := range [][]string{r.Gaps, r.Observed, r.Doubts, r.RuledOut} {
		for i := range sentences {
			sentences[i] = secrets.Hide(sentences[i])
		}
	}
	for i := range r.Notes {
		r.Notes[i].Text = secrets.Hide(r.Notes[i].Text)
		r.Notes[i].Brief = secrets.Hide(r.Notes[i].Brief)
	}
	for i := range r.Shortfalls {
		r.Shortfalls[i].What = secrets.Hide(r.Shortfalls[i].What)
	}
}

func keepViolation(ctx context.Context, t target.Target, c *config.Config) (checker.Report, error) {
	var found atomic.Pointer[checker.Report]
	witness := interference.Of(ctx)
	machine := interference.Machine{Started: time.Now(), UsesSockets: t.Upstream != "" || t.Loop != nil}
	first := &report.FirstFailure{Show: c.ShowFailure}
	defer first.DropUnshrunk()
	r, err := goexit.Guard(ctx, func(ctx context.Context) (checker.Report, error) {
		return runPlans(ctx, t, c, func(r checker.Report) {
			if witness.BlamesMachine(machine, &r, nil) {
				return
			}
			hideSecrets(&r)
			if !witness.HasDoubt() {
				first.Offer(&r)
			}
			if r.Verdict == checker.Violated {
				_ = report.Write(&r, c) // the last report shows the error, too
				found.Store(&r)
			}
		})
	})
	if violation := found.Load(); violation != nil && r.Verdict != checker.Violated {
		return *violation, err
	}
	isConfirmed := found.Load() != nil // the machine was in order then
	hasFailed := err != nil || r.Verdict != checker.Pass
	if hasFailed && !isConfirmed && c.History == "" {
		witness.BlamesMachine(machine, &r, err)
	}
	return r, err
}

// runPlans tells found of a violation before the plan shrinks, and of each finding past which the run goes on.
func runPlans(ctx context.Context, t target.Target, c *config.Config, found func(checker.Report)) (r checker.Report, err error) {
	if err := t.Validate(); err != nil {
		return checker.Report{}, err
	}
	if c.History != "" {
		return judgeFile(c.History, t.Harness)
	}
	if c.IsLeftOut() {
		return checker.Report{Schema: checker.Schema, Store: t.Name, Seed: c.Seed, Verdict: checker.Pass}, nil
	}
	interference.Of(ctx).RanOn(t.ServerVersion)
	entry := tierOf(t.Harness)
	if err := c.CheckOptions(entry); err != nil {
		return checker.Report{}, fmt.Errorf("scenarios: %s: %w", t.Name, err)
	}
	if entry == "" {
		r, err = runStore(ctx, t, c, found)
	} else {
		r, err = playscenes.RunPastRisks(ctx, c, found, testOf(ctx, t.Harness))
	}
	if err == nil && failsOnlyInZone(ctx, t, c, &r) {
		r.Reasons = withZoneHint(r.Reasons, t.Harness)
	}
	return r, err
}

func testOf(ctx context.Context, h *Harness) playscenes.Test {
	run := handlertest.Run
	switch tierOf(h) {
	case plan.Relay:
		run = relaytest.Run
	case plan.Loop:
		run = looptest.Run
	}
	return func(c *config.Config, found func(checker.Report)) (checker.Report, error) {
		return run(ctx, h, c, announcing(h.Name, c, found))
	}
}

func runStore(ctx context.Context, t target.Target, c *config.Config, found func(checker.Report)) (checker.Report, error) {
	if err := campaign.PrepareWorkers(c, t, testing.Testing()); err != nil {
		return checker.Report{}, err
	}
	g, err := campaign.New(ctx, t, c)
	if err != nil {
		return checker.Report{}, err
	}
	if c.Plan != "" {
		return g.Replay(ctx)
	}
	g.Found = found
	activity.Of(ctx).Enter("trying the store")
	totals, err := g.Run(ctx)
	if err != nil {
		return checker.Report{}, err
	}
	activity.Of(ctx).Enter("shrinking and reporting")
	return g.Report(ctx, totals)
}

// Judge checks a recorded history, also that of a handler, as [judge.Text] and the command ci/judge do. The history says
// what the store guarantees; a contract other than the zero one replaces that, and says which keys the store may refuse.
func Judge(recorded []byte, contract model.Contract) (checker.Report, error) {
	text := string(recorded)
	if reflect.ValueOf(contract).IsZero() || deliverylog.IsLog(text) {
		return judge.Text(text)
	}
	h, err := history.Parse(text)
	if err != nil {
		return checker.Report{}, err
	}
	if err := contract.Validate(); err != nil {
		return checker.Report{}, err
	}
	h.Contract = contract
	return stores.Check(h), nil
}

func judgeFile(name string, harness *Harness) (checker.Report, error) {
	text, err := textfile.Read(name)
	if err != nil {
		return checker.Report{}, fmt.Errorf("scenarios: EFFECTONCE_HISTORY: %w", err)
	}
	if h, err := history.Parse(string(text)); err == nil && h.Store == harness.Name {
		h.Contract.AcceptsKey = harness.Contract.AcceptsKey // the one fact that a history cannot hold
		return stores.Check(h), nil
	}
	return Judge(text, model.Contract{})
}

// DeliveryExperiment measures how many effects are lost or duplicated when 5 % of the acknowledgements are lost and 2 % of the
// deliveries crash: for a consumer that acknowledges first, one without a dedup store, and one with the harness's store.
//
// Only the options Seed, Messages and Out apply. With Out, a new folder below it gets experiment.json, duplicates.svg, and the plan
// and history of each unexpected row.
//
// An error says that the harness or the settings are unusable, or that a file cannot be written. [Experiment.Wrong] lists
// unexpected results. The contract's waivers do not apply.
func DeliveryExperiment(ctx context.Context, h Harness, opts ...Option) (Experiment, error) {
	c, err := settings(opts, false)
	if err != nil {
		return Experiment{}, err
	}
	h.Name = escapeControls(cmp.Or(h.Name, defaultName(&h)))
	e, err := goexit.Guard(ctx, func(ctx context.Context) (Experiment, error) {
		return experiment.Run(ctx, targetOf(&h), c)
	})
	return e, secrets.Mask(err)
}
