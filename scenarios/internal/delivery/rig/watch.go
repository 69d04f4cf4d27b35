package rig

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
)

// Clean is [observe.Oracle.Clean], in a lane in which no other plan runs.
type Clean func(ctx context.Context, n int, order []int, pause time.Duration) (observe.Result, error)

// CancelOut is what a test of a total cannot check if it accepts repeats.
const CancelOut = "a lost effect beside a repeated one, because they cancel out in the watched total; watch each message with $1"

type watch struct {
	asking sync.Mutex
	oracle observe.Oracle
	limit  string // why no pass is possible

	firstSender   atomic.Pointer[Run] // the first run in which the code has sent a request
	renewsUnseen  atomic.Bool         // see [Run.noticeForgetting]
	tablesInDoubt sync.Map            // by name; see [Rig.askAboutRow]
}

// Watches reports whether the test has a watching query.
func (r *Rig) Watches() bool { return observe.Has(r.Harness, adapters.Watches) }

// AskOracle lets the oracle make its clean deliveries, or use those that it knows.
func (r *Rig) AskOracle(clean Clean, ask func(*observe.Oracle) error) error {
	r.asking.Lock()
	defer r.asking.Unlock()
	r.oracle.Clean = clean
	return ask(&r.oracle)
}

// LearnWatches finds out what the watching queries return after clean deliveries. The first lane is saved.
// orders are those of the test's events.
func (r *Rig) LearnWatches(ctx context.Context, clean Clean, orders ...[]int) error {
	r.Called.Store(true)
	return r.AskOracle(clean, func(o *observe.Oracle) error {
		o.Restores, o.MayRepeat = r.First.Data.Restores(), r.Config.AllowsSurplus()
		if orders != nil {
			o.Events = &observe.Events{Orders: orders, Expected: r.Config.Expected}
		}
		err := o.Learn(ctx, r.Name)
		if errors.Is(err, observe.ErrNoChange) {
			return fmt.Errorf("%w. %s", err, r.explainNoChange())
		}
		if err != nil {
			return err
		}
		if unknown := observe.Without(r.Config.OnlyFirstChanges, o.Watches()); len(unknown) > 0 {
			return r.Errorf("the option OnlyFirstChanges names %q, but the watches are %q", unknown, o.Watches())
		}
		return nil
	})
}

// explainNoChange shows what the code has sent for its first message, because either the code or the watch can be wrong.
func (r *Rig) explainNoChange() string {
	const causes = "If the effect's write is missing, check your code, its errors and the message. If it is there, check the watch. " +
		"If a job does the work later, give scenarios.DeferredWork enough time."
	run := r.firstSender.Load()
	if run == nil {
		return "The code has sent no request. " + causes
	}
	log := deliverylog.Log{Events: Locked(&run.Mu, func() []deliverylog.Event { return slices.Clone(run.Events) })}
	text := "The first delivery has sent:\n"
	for _, e := range checker.TellDeliveries(&log) {
		if e.What == deliverylog.Statement && e.Message == 1 && e.Delivery == 1 {
			text += "    " + secrets.Hide(e.Line()) + "\n"
		}
	}
	return text + causes
}

// LearnDrift finds out whether the clean results depend on time. Plans with these numbers of messages need more of them then.
func (r *Rig) LearnDrift(ctx context.Context, clean Clean, sizes ...int) error {
	if !r.Watches() {
		return nil
	}
	return r.AskOracle(clean, func(o *observe.Oracle) error {
		err := o.LearnDrift(ctx)
		for i := 0; i < len(sizes) && err == nil; i++ {
			err = o.Prepare(ctx, sizes[i])
		}
		return err
	})
}

// Drift is [observe.Oracle.Drift].
func (r *Rig) Drift() string { return Locked(&r.asking, r.oracle.Drift) }

// IgnoresTimesInTables reports whether nothing is known to depend on them: no statement, no watch and no cleanup job.
func (r *Rig) IgnoresTimesInTables() bool {
	if observe.Has(r.Harness, adapters.CleansUp) || Locked(&r.asking, r.oracle.Drifts) {
		return false
	}
	return !slices.ContainsFunc(r.First.Data.Times(), r.AgeingShortcut.Reads)
}

// WatchedTables returns the tables that a delivery writes and a watching query names. It lists the other ones as not checked.
func (r *Run) WatchedTables(ctx context.Context, deliver func() error) (watched []string, err error) {
	if !r.rig.Watches() {
		return nil, deliver()
	}
	watched, others, err := r.written(ctx, deliver)
	r.rig.NotCheckedIf(len(others) > 0, "tables that were written, and that no watching query names: "+strings.Join(others, ", "))
	return watched, err
}

func (r *Run) written(ctx context.Context, deliver func() error) (watched, others []string, err error) {
	before, err := r.Lane.Data.Checksums(ctx)
	if err = errors.Join(err, deliver()); err != nil {
		return nil, nil, err
	}
	after, err := r.Lane.Data.Checksums(ctx)
	watched, others = r.Lane.Data.Written(before, after)
	return watched, others, err
}

// WatchDuplicate names what a duplicate changes where no watch shows it. The messages are done, and the lane has no other plan.
func (r *Run) WatchDuplicate(ctx context.Context, ms *observe.Messages, deliverAgain func() error) error {
	before, err := r.Lane.Data.Read(ctx, ms)
	if err != nil {
		return err
	}
	keysAreIntact := r.Lane.Data.RememberKeys(ctx)
	watched, others, err := r.written(ctx, deliverAgain)
	if err != nil {
		return err
	}
	others = slices.Concat(watched, others)
	if !keysAreIntact(ctx) {
		others = append(others, "keys of Redis")
	}
	r.rig.NotCheckedIf(len(others) > 0, "data that a duplicate changes, apart from what the watches show of it: "+strings.Join(others, ", "))
	after, err := r.Lane.Data.Read(ctx, ms)
	if err != nil || r.rig.Config.MayRepeat {
		return err
	}
	r.Mu.Lock()
	cameAgain, asNew := compareDuplicates(r.Events)
	r.Mu.Unlock()
	r.rig.asking.Lock()
	defer r.rig.asking.Unlock()
	r.rig.renewsUnseen.Store(cameAgain && !asNew && r.rig.oracle.HasFutureTime(after))
	doubts, limit := r.rig.oracle.Duplicate(before, after, r.Now())
	for _, doubt := range doubts {
		r.rig.Undecided(note.MaskedChange, doubt)
	}
	r.rig.limit = limit
	return nil
}

// describeWatches says what the comparison with clean deliveries proves. Those may be wrong themselves.
func (r *Rig) describeWatches(report *checker.Report) {
	report.Facts = append(report.Facts, checker.ResultsWatched)
	report.Observed = append(report.Observed, r.oracle.Claim())
	hasRowForEach := observe.Has(r.Harness, adapters.Seeds) && !r.oracle.HasTotal() && len(r.Config.Events) == 0
	r.UntestedIf(hasRowForEach, "two messages about one row, such as an account: no two messages shared a watched row. "+
		"To try that, let all messages name one account, and watch it without $1")
	if r.limit != "" {
		playscenes.ForbidPass(report, r.limit)
	}
}

// askAboutWatches notes the questions that the clean deliveries have left open.
func (r *Rig) askAboutWatches() {
	for _, doubt := range r.oracle.Doubts() {
		r.Undecided(doubt.Kind, doubt.Text)
	}
	if idle := observe.Without(r.oracle.Idle(), r.Config.OnlyFirstChanges); len(idle) > 0 && !r.SecondHasEffect {
		r.Undecided(note.AlikeMessages, fmt.Sprintf("a second message with a new id leaves %q unchanged. Either your code takes it for a duplicate, as with a key from its content, "+
			"or the test's messages are alike: put m.Event into what tells them apart. If that is intended, add scenarios.OnlyFirstChanges(%s)", idle, config.QuotedList(idle)))
	}
}
