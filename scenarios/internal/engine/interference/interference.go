// Package interference takes a verdict back if the test's data is not what the team has: somebody else has used it on an existing
// server, or a migration did not run. The package of that server notices it, and finds the run through the context of its Prepare. It
// also says there which server it is.
package interference

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// Witness collects what servers have noticed during one run.
type Witness struct {
	end context.CancelFunc

	mu         sync.Mutex
	spoiled    string // the first reason of [Witness.Spoil]
	doubt      string // the first reason of [Witness.Doubt]
	questions  []checker.Note
	servers    []string
	hidden     []string
	untested   []string
	caveats    []string
	counts     map[string]int
	otherSetup func()        // see [Witness.Offer]
	printed    func() string // see [Witness.Prints]
	isTelling  bool

	hasLeft atomic.Bool
}

type witnessKey struct{}

// Of returns the witness of a run. Outside of a run nobody listens to it.
func Of(ctx context.Context) *Witness {
	if w, found := ctx.Value(witnessKey{}).(*Witness); found {
		return w
	}
	return &Witness{end: func() {}}
}

// With passes a witness on to another context.
func With(ctx context.Context, w *Witness) context.Context {
	return context.WithValue(ctx, witnessKey{}, w)
}

// Spoil ends the run, which then has no verdict. The reason names the way out.
func (w *Witness) Spoil(reason string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.spoiled = cmp.Or(w.spoiled, reason)
	w.end()
}

// Doubt names something that could explain a violation. A pass stands.
func (w *Witness) Doubt(reason string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.doubt = cmp.Or(w.doubt, reason)
}

// HasDoubt reports whether a violation would be taken back.
func (w *Witness) HasDoubt() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.doubt != "" || w.spoiled != ""
}

// Lacks names something that the test's set-up is without. A pass is partial, and a violation inconclusive.
func (w *Witness) Lacks(reason string) {
	w.Doubt(reason)
	w.Ask(note.IncompleteSetUp, reason)
}

// Ask raises a question that no plan can answer. It names the harm and what to change. A pass is partial, and a violation stands.
func (w *Witness) Ask(kind note.Kind, text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	question := note.New(kind, text)
	if text != "" && !slices.Contains(w.questions, question) {
		w.questions = append(w.questions, question)
	}
}

// RanOn names a server's product and version.
func (w *Witness) RanOn(version string) { w.add(&w.servers, version) }

// Hides names a bug that this server prevents, and others do not. A pass stands, and lists it as not checked.
func (w *Witness) Hides(bug string) { w.add(&w.hidden, bug) }

// Untested is [Witness.Hides] for a gap that the printed summary of a pass shows, too.
func (w *Witness) Untested(gap string) { w.add(&w.untested, gap) }

// Caveat adds a line to the printed summary of a pass.
func (w *Witness) Caveat(line string) { w.add(&w.caveats, line) }

// Count is [Witness.Caveat] for a line that ends with the number of these calls.
func (w *Witness) Count(line string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.counts == nil {
		w.counts = map[string]int{}
	}
	w.counts[line]++
}

// LeavesNamespace says that the code keeps data at a place of its own choice, which all namespaces of the test would share.
func (w *Witness) LeavesNamespace() { w.hasLeft.Store(true) }

// HasLeftNamespace reports whether [Witness.LeavesNamespace] was called.
func (w *Witness) HasLeftNamespace() bool { return w.hasLeft.Load() }

func (w *Witness) add(to *[]string, sentence string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if sentence != "" && !slices.Contains(*to, sentence) {
		*to = append(*to, sentence)
	}
}

// On wraps a server's Prepare, so that each run learns the server's version.
func On(version string, prepare func(ctx context.Context, namespace string) error) func(context.Context, string) error {
	return func(ctx context.Context, namespace string) error {
		Of(ctx).RanOn(version)
		return prepare(ctx, namespace)
	}
}

// Offer names another set-up. If the run ends with an error, the kit calls change and runs once more.
func (w *Witness) Offer(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.otherSetup = change
}

// Prints names a process whose output may explain an error of the run. isTelling says that it probably does, for example
// because the process has failed. The latest process counts, but only a telling one replaces a telling one.
func (w *Witness) Prints(output func() string, isTelling bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if isTelling || !w.isTelling {
		w.printed, w.isTelling = output, isTelling
	}
}

// Test is a whole run.
type Test = func(context.Context) (checker.Report, error)

// Run runs a test. If spoiled is not empty, it says why the report and the error do not count.
func Run(ctx context.Context, test Test) (r checker.Report, spoiled string, err error) {
	w, r, err := watch(ctx, test)
	endedWithError := err != nil && r.Verdict != checker.Violated && w.spoiled == ""
	if endedWithError && w.otherSetup != nil && ctx.Err() == nil {
		w.otherSetup()
		second, secondReport, secondErr := watch(ctx, test)
		if secondErr == nil || second.spoiled != "" || secondReport.Verdict == checker.Violated {
			w = second
			r, err = secondReport, secondErr
		}
	}
	if w.spoiled == "" && w.doubt != "" && r.Verdict == checker.Violated {
		return r, r.Reasons[0].Sentence + " But " + w.doubt, err
	}
	if err != nil && w.doubt != "" && !slices.Contains(w.questions, note.New(note.IncompleteSetUp, w.doubt)) {
		err = fmt.Errorf("%w. But %s", err, w.doubt)
	}
	if err != nil && w.printed != nil && r.Verdict != checker.Violated {
		err = fmt.Errorf("%w\n%s", err, w.printed())
	}
	r.Gaps = append(r.Gaps, w.hidden...)
	for _, gap := range w.untested {
		r.Gaps = append(r.Gaps, note.Add(&r, note.Untested, gap))
	}
	for _, line := range w.caveats {
		r.Observed = append(r.Observed, note.Add(&r, note.Caveat, line))
	}
	if w.servers != nil {
		r.Observed = append(r.Observed, "ran on: "+strings.Join(w.servers, "; "))
	}
	for _, question := range w.questions {
		note.Doubt(&r, question.Kind, question.Text)
	}
	if w.questions != nil && r.Scope != nil {
		r.Assess()
	}
	return r, w.spoiled, err
}

// watch returns what the witness knew at the end of the test. Code that does not return may still tell the real one more.
func watch(ctx context.Context, test Test) (*Witness, checker.Report, error) {
	w := &Witness{}
	ctx, w.end = context.WithCancel(With(ctx, w))
	defer w.end()
	r, err := test(ctx)
	w.mu.Lock()
	defer w.mu.Unlock()
	snapshot := &Witness{
		spoiled:    w.spoiled,
		doubt:      w.doubt,
		questions:  w.questions,
		servers:    w.servers,
		hidden:     w.hidden,
		untested:   w.untested,
		caveats:    slices.Clone(w.caveats),
		otherSetup: w.otherSetup,
		printed:    w.printed,
	}
	for _, line := range slices.Sorted(maps.Keys(w.counts)) {
		snapshot.caveats = append(snapshot.caveats, fmt.Sprintf("%s: %d", line, w.counts[line]))
	}
	return snapshot, r, err
}
