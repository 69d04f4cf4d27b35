package scenarios

import (
	"cmp"
	"context"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
	"github.com/effectonce/effectonce/scenarios/internal/selfcheck"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// SelfCheck shows whether [Test] would find a bug in your store. It plants known bugs, such as a forgotten DONE or a lost effect.
// The test fails if the kit does not notice one of them, although the store's interfaces could show it. With -v it prints a table.
//
// It needs the same harness as [Test]. It works with a handler, a consume loop, an inbox and a consumer, too, but refuses a relay
// and the option [Events]. Your code must pass as it is.
//
// Give it the options of your test: each saboteur meets the plans that [Test] runs with them, and no more. Duration, shards,
// worker processes and faults of the server do not apply.
func SelfCheck(t *testing.T, h Harness, opts ...Option) {
	t.Helper()
	h.Name = escapeControls(cmp.Or(h.Name, t.Name()))
	of := targetOf(&h)
	if other, err := worker.ServeIfWorker(of); err != nil {
		t.Fatal(err)
	} else if other != "" {
		return
	}
	c, err := config.New(opts, testing.Short())
	if err != nil {
		t.Fatal(err)
	}
	if c.Plan != "" || c.History != "" {
		t.Logf("%s: no SelfCheck, because the settings ask for one plan or one history", h.Name)
		return
	}
	noteRapidChecks(t, h.Name)
	ctx, cancel := beforeDeadline(t)
	defer cancel()
	run := func(ctx context.Context) (*selfcheck.Result, error) { return selfcheck.Run(ctx, of, c) }
	switch {
	case c.Events != nil:
		t.Fatal("scenarios: a test with the option Events has no SelfCheck; to see it fail, give Expect another value")
	case h.OpenHandler != nil:
		run = func(ctx context.Context) (*selfcheck.Result, error) { return selfcheck.RunHandler(ctx, &h, c) }
	case h.Loop != nil && h.Loop.OpenWriter != nil:
		t.Fatal("scenarios: a relay has no SelfCheck: its test reads the broker itself, and fails if no event arrives")
	case h.Loop != nil:
		run = func(ctx context.Context) (*selfcheck.Result, error) { return selfcheck.RunLoop(ctx, &h, c) }
	}
	var result *selfcheck.Result
	_, spoiled, err := interference.Run(ctx, func(ctx context.Context) (_ checker.Report, err error) {
		result, err = run(ctx)
		return checker.Report{}, err
	})
	switch {
	case spoiled != "":
		t.Fatal(secrets.Hide(spoiled))
	case err != nil:
		t.Fatal(secrets.Mask(err))
	case len(result.Missed()) > 0:
		t.Fatal(result)
	}
	t.Log(result)
}
