package deliveries_test

import (
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/internal/advise"
	"github.com/effectonce/effectonce/checker/internal/deliveries"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

func TestJudgingChangesNoLog(t *testing.T) {
	const maxEdits = 6
	g := newLogGenerator(t)

	// The sample is the same in each run, so the assertions on what it reaches cannot flake.
	t.Run("fixed sample", func(t *testing.T) {
		kinds := kindRecorder{seen: map[deliveries.Kind]bool{}}
		var excused []string
		for base := range 900 {
			edits := make([]uint64, min(base/len(g.bases), maxEdits))
			for i := range edits {
				edits[i] = uint64(base*maxEdits + i)
			}
			l := g.build(base, edits)
			judgeTwice(t, l)
			r := deliveries.JudgeDeliveries(l, kinds)
			excused = append(excused, slices.Concat(r.Gaps, r.Doubts, []string{r.Limit})...)
		}
		for kind := range deliveries.Kinds {
			if !kinds.seen[kind] {
				t.Errorf("no log has a violation of kind %d; add one to shortLogs", kind)
			}
		}
		placeholder := regexp.MustCompile(`\\\{\w+\\\}`)
		for _, e := range deliveries.Excuses() {
			text := regexp.MustCompile(placeholder.ReplaceAllString(regexp.QuoteMeta(e.Text), ".*"))
			if !slices.ContainsFunc(excused, text.MatchString) {
				t.Errorf("no log gets the excuse %q; add one to shortLogs", e.Text)
			}
		}
	})

	t.Run("random", rapid.MakeCheck(func(t *rapid.T) {
		base := rapid.IntRange(0, 1<<30).Draw(t, "base")
		edits := rapid.SliceOfN(rapid.Uint64(), 0, maxEdits).Draw(t, "edits")
		judgeTwice(t, g.build(base, edits))
	}))
}

// kindRecorder notes the kinds of violations, because a report does not name them.
type kindRecorder struct {
	advise.Explainer
	seen map[deliveries.Kind]bool
}

func (r kindRecorder) Explain(v *deliveries.Violation) checker.Reason {
	r.seen[v.Kind] = true
	return checker.Reason{}
}

func judgeTwice(t rapid.TB, l *deliverylog.Log) {
	t.Helper()
	untouched := cloneLog(l)
	var rounds [2]findings
	for i := range rounds {
		rounds[i] = findingsOf(l)
		if !reflect.DeepEqual(l, untouched) {
			t.Fatalf("judgement %d has changed the log\n%s\nto\n%s", i+1, untouched.Print(), l.Print())
		}
	}
	if !reflect.DeepEqual(rounds[0], rounds[1]) {
		t.Fatalf("the judgements differ for\n%s\nfirst:  %+v\nsecond: %+v", l.Print(), rounds[0], rounds[1])
	}
}

// cloneLog makes a deep copy, because an event holds only values.
func cloneLog(l *deliverylog.Log) *deliverylog.Log {
	clone := *l
	clone.Events = slices.Clone(l.Events)
	return &clone
}

// findings has the result of each function that reads a log.
type findings struct {
	Report               checker.Report
	Explained            string
	Told, Story          []checker.ToldEvent
	Causes               []model.Cause
	IsExcusedByDelay     bool
	KnownRisk, KnownCell checker.Finding
	Risk, Cell           model.Risk
}

func findingsOf(l *deliverylog.Log) findings {
	var f findings
	f.Report = judge.Deliveries(l)
	f.Explained = f.Report.Explain()
	f.Told = checker.TellDeliveries(l)
	f.Causes = judge.CausesIn(l)
	if !l.OfRelay() { // only a handler or a loop repeats an effect
		f.IsExcusedByDelay = judge.ExcusedByDelay(l, l.Lease)
	}
	if f.Report.Verdict == checker.Violated {
		f.Story = checker.TellStory(l, &f.Report.Reasons[0])
		f.KnownRisk, f.Risk = judge.KnownRisk(l)
		f.KnownCell, f.Cell = judge.KnownCell(l)
	}
	return f
}

// shortLogs have the kinds of violations that the recorded logs lack, each excuse, and violations that a risk explains.
func shortLogs() []string {
	by := func(delivery string) func(steps ...string) string {
		return func(steps ...string) string { return delivery + strings.Join(steps, "; "+delivery) + "; " }
	}
	first := by("m1 delivery=1 w1 ")
	second := by("m1 delivery=2 w2 ")
	third := by("m1 delivery=3 w1 ")
	read := loopPublished + loopReads
	relay := loopFact("relay-tested")
	event := relay + relayWrites(1, "a")
	ordered := event + relayWrites(2, "a") + loopFact("keeps-order")
	doubled := first("delivered", "effect", "acknowledged") + second("delivered", "effect", "acknowledged")
	stuck := first("delivered", "error", "given-up")
	overdue := first("delivered", "acknowledged", `job-overdue "65s"`)
	return []string{
		doubled + first("server-lost-data"),
		doubled + first(`server-lost-data "2 rows"`),
		doubled + first("server-data-unseen"),
		doubled + first("commit-unknown"),
		doubled + first("data-aged", "time-unmoved"),
		stuck + first("effect-panics", "shares-memory"),
		stuck + first("beyond-declared"),
		stuck + first("many-refusals"),
		stuck + first("lease-aged"),
		stuck + first("lease-unknown"),
		stuck + first("lease-longer"),
		stuck + first("ended-in-rerun"),
		overdue + first("lease-unknown"),
		read + loopRestarts + loopWaits + loopFact("lease-longer"),

		overdue + second("job-begins", `statement "LPOP jobs → a value"`, "worker-crashed"),
		first("delivered", "effect", "acknowledged") + second("delivered", "worker-crashed") + third("delivered", "effect"),
		first("delivered", "effect", `statement "SET done ? → no reply"`, "request-lost", "acknowledged") + second("delivered", "effect"),

		first("delivered", "effect", "acknowledged") + second("delivered", "error status=409") + third("delivered", "effect"),
		first("delivered", "context-ended", "does-not-return"),
		first("delivered", "effect", "acknowledged", `unacknowledged "in the queue"`),
		first("delivered", "of-middleware", "effect", `result-returned "nothing"`, "acknowledged status=200"),
		first("delivered", "of-middleware", "effect", "error status=500") + second("delivered", "effect", "acknowledged status=200"),

		loopPublished + loopFact("stops-cleanly") + loopFact("may-repeat") + loopWorks + loopAskedEnd + loopRestarts + loopRepeats,
		read + loopFails + loopFails + loopFails + `m1 delivery=0 w0 ends-repeated "dead"`,
		loopPublished + loopFact("acks-messages") + loopFact("never-commits") + loopWorks,
		read + loopAskedEnd + loopCommits + loopAside,
		read + loopCommits + loopAside,
		read + loopFails + loopCommits + loopPassed,
		read + loopFails + loopDropped,
		read + loopFact("never-commits"),
		read + first("effect-panics", "loop-panicked"),
		loopPublished + loopWorks + first("loop-panicked") + loopCommits,
		read + loopRestarts + loopStalls + loopWaits,
		read + loopPoison + loopWaits,
		read + loopRestarts + loopWaits,
		twoMessages + loopFact("keeps-order") + secondIsOK + loopWorks,

		relay + relayBegins(1, "a") + relayCopy(1, "0/0", "t"),
		event + relayCopy(1, "0/0", "t") + `m1 delivery=0 w0 published-as "id=x"; ` + relayCopy(1, "0/1", "t"),
		ordered + relayCopy(1, "0/0", "t") + relayCopy(2, "1/0", "t"),
		ordered + relayCopy(2, "0/0", "t") + relayCopy(1, "0/1", "t"),
		event + loopStalls,
		event + loopStalls + relayCopy(1, "0/0", "t"),
		event + `m1 delivery=0 w0 published-on-and-on "1s"; `,
	}
}

// logGenerator edits recorded and short logs.
type logGenerator struct {
	bases []*deliverylog.Log
	steps []deliverylog.Step
}

func newLogGenerator(t *testing.T) logGenerator {
	g := logGenerator{steps: declaredSteps(t)}
	for _, name := range slices.Sorted(maps.Keys(recordedAdvice())) {
		g.bases = append(g.bases, recordedLog(t, name))
	}
	for _, events := range shortLogs() {
		g.bases = append(g.bases, untimedLog(t, strings.TrimSuffix(events, "; ")))
	}
	return g
}

// declaredSteps reads the source of package model, because that exports no list of its steps.
func declaredSteps(t *testing.T) (steps []deliverylog.Step) {
	files, _ := filepath.Glob("../../../model/deliverylog/*.go") // the pattern is well-formed
	declaration := regexp.MustCompile(`Step = "(.+?)"`)
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range declaration.FindAllSubmatch(source, -1) {
			steps = append(steps, deliverylog.Step(match[1]))
		}
	}
	if len(steps) == 0 {
		t.Fatal("found no declaration of a Step")
	}
	return steps
}

// build returns a valid log. edits has one seed for each edit.
func (g logGenerator) build(base int, edits []uint64) *deliverylog.Log {
	l := g.bases[base%len(g.bases)]
	for _, seed := range edits {
		edited := cloneLog(l)
		g.edit(edited, rand.New(rand.NewPCG(seed, 11)))
		parsed, err := deliverylog.Parse(edited.Print()) // the parser refuses more than Validate does
		if err == nil && len(parsed.Events) > 0 {
			l = parsed
		}
	}
	return cloneLog(l)
}

// edit removes an event, or adds one to the same delivery.
func (g logGenerator) edit(l *deliverylog.Log, rnd *rand.Rand) {
	at := rnd.IntN(len(l.Events))
	near := l.Events[at]
	added := deliverylog.Event{At: near.At, Message: near.Message, Delivery: near.Delivery, Worker: near.Worker}
	switch rnd.IntN(8) {
	case 0:
		l.Events = slices.Delete(l.Events, at, at+1)
		return
	case 1:
		added.What = oneOf(rnd, deliveries.Excuses()...).Fact
		added.Detail = oneOf(rnd, "", "5m")
	case 2:
		added.What = deliverylog.RiskAccepted
		cell := oneOf(rnd, model.Doubled, model.Lost, model.Stuck).After(oneOf(rnd, model.Causes()...))
		added.Detail = string(oneOf(rnd, cell, cell, model.LateWorker, model.CrashRepeatsEffect, model.QueueLosesJob("*")))
	case 3:
		added.What = deliverylog.TimePasses
		for i := at + 1; i < len(l.Events); i++ {
			l.Events[i].At += l.Lease + time.Millisecond
		}
	case 4:
		donor := oneOf(rnd, oneOf(rnd, g.bases...).Events...)
		added.What = donor.What
		added.Detail = donor.Detail
	case 5:
		added.What = oneOf(rnd, deliverylog.WorkerCrashed, deliverylog.ContextEnded, deliverylog.LostReply, deliverylog.LostRequest, deliverylog.EffectFails)
	default:
		added.What = oneOf(rnd, g.steps...)
	}
	l.Events = slices.Insert(l.Events, at+1, added)
}

func oneOf[T any](rnd *rand.Rand, choices ...T) T { return choices[rnd.IntN(len(choices))] }
