package stores_test

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

func TestJudgingChangesNoHistory(t *testing.T) {
	stored := goldens(t)

	// The sample is the same in each run, so the assertions on what it reaches cannot flake.
	t.Run("fixed sample", func(t *testing.T) {
		violated := map[model.InvariantID]bool{}
		hasBusyAfterFault := false
		for base := range 1500 {
			edits := make([]uint64, min(base/len(stored), maxEdits))
			for i := range edits {
				edits[i] = uint64(base*maxEdits + i)
			}
			h, got := judgeTwice(t, stored, recipe{base, edits})
			if got.Judgement.Reason != nil {
				violated[got.Judgement.Reason.Invariant] = true
			}
			if got.Judgement.Verdict == checker.Pass && slices.ContainsFunc(h.Operations, isBusyAfterFault) {
				hasBusyAfterFault = true // a pass means that the rules have seen each answer
			}
		}
		for _, id := range append(stores.AllReasons(), model.EveryCallReturns) {
			if !violated[id] {
				t.Errorf("no history violates %s", id)
			}
		}
		if !hasBusyAfterFault {
			t.Error(`no passed history says "busy" after a fault`)
		}
	})

	t.Run("random", rapid.MakeCheck(func(t *rapid.T) {
		judgeTwice(t, stored, recipe{
			base:  rapid.IntRange(0, 1<<30).Draw(t, "base"),
			edits: rapid.SliceOfN(rapid.Uint64(), 0, maxEdits).Draw(t, "edits"),
		})
	}))
}

func isBusyAfterFault(o history.Operation) bool {
	isRefused := o.Kind.Claims() && o.Answer.Outcome == model.OK && !o.Answer.Yes
	return isRefused && o.Answer.State == model.Processing && o.Fault != 0
}

// judgeTwice returns the history of a recipe and its findings.
func judgeTwice(t rapid.TB, stored []golden, r recipe) (*history.History, findings) {
	t.Helper()
	h := r.build(t, stored)
	untouched := r.build(t, stored)
	judge := &stores.Judge{CheckTwice: r.base%2 == 1, ByKey: r.base%3 == 1}
	var rounds [2]findings
	for i := range rounds {
		rounds[i] = findingsOf(judge, h)
		if !reflect.DeepEqual(h, untouched) {
			t.Fatalf("%+v: judgement %d has changed the history\n%s\nto\n%s", r, i+1, untouched.Print(), h.Print())
		}
	}
	if !reflect.DeepEqual(rounds[0], rounds[1]) {
		t.Fatalf("%+v: the judgements differ for\n%s\nfirst:  %+v\nsecond: %+v", r, h.Print(), rounds[0], rounds[1])
	}
	return h, rounds[0]
}

// findings has the result of each function that reads a history.
type findings struct {
	Judgement       stores.Judgement
	Report, Checked checker.Report
	Explained       string
	Records         []stores.RecordStep
	FirstSteps      [][]spec.KeyState // each event, applied to an absent record
	MissingFacts    string
	ContractHint    string
	KnownLimit      checker.Finding
	WiderContract   model.Contract
}

func findingsOf(judge *stores.Judge, h *history.History) findings {
	var f findings
	f.Judgement = judge.Judge(h)
	f.Report = judge.Report(h, f.Judgement)
	f.Checked = stores.Check(h)
	f.Explained = f.Report.Explain()
	f.Records = judge.FollowRecords(h)
	for _, e := range spec.EventsOf(h) {
		f.FirstSteps = append(f.FirstSteps, spec.NewRules(h.Contract).Step(nil, spec.KeyState{}, &e))
	}
	if f.Judgement.Reason != nil {
		f.MissingFacts = judge.MissingFacts(h, f.Judgement.Reason)
		f.ContractHint = stores.ContractHint(h, epoch.Time())
		f.KnownLimit, f.WiderContract = stores.KnownLimit(h)
	}
	return f
}

const (
	maxEdits = 6
	// simulatedCalls is small, because a search that reaches its time limit could end differently in the second judgement.
	simulatedCalls = 8
)

// recipe describes a valid history. Two builds of it are equal and share no memory, whatever fields a history gains.
type recipe struct {
	base  int      // chooses a stored or a simulated history
	edits []uint64 // one seed for each edit
}

func (r recipe) build(t rapid.TB, stored []golden) *history.History {
	h := r.unedited(t, stored)
	for _, seed := range r.edits {
		edited := *h
		edited.Operations = slices.Clone(h.Operations)
		rnd := rand.New(rand.NewPCG(seed, 11))
		edit := oneOf(rnd, editContract, widenContract, editOperation, addFault, addLateCall)
		edit(&edited, rnd)
		if edited.Validate() == nil {
			h = &edited
		}
	}
	return h
}

func (r recipe) unedited(t rapid.TB, stored []golden) *history.History {
	at := r.base % (2 * len(stored))
	if at >= len(stored) {
		return simulate(uint64(r.base), simulatedCalls, r.base%4 != 0)
	}
	h, err := history.Parse(stored[at].history)
	if err != nil {
		t.Fatalf("%s: %v", stored[at].file, err)
	}
	return h
}

func oneOf[T any](rnd *rand.Rand, choices ...T) T { return choices[rnd.IntN(len(choices))] }

// editContract flips some of the contract's flags. It finds them by reflection, so that a new flag takes part at once.
func editContract(h *history.History, rnd *rand.Rand) {
	c := &h.Contract
	for _, field := range reflect.ValueOf(c).Elem().Fields() {
		if field.Kind() == reflect.Bool && rnd.IntN(6) == 0 {
			field.SetBool(!field.Bool())
		}
	}
	switch rnd.IntN(6) {
	case 0:
		c.Retention = model.ByItself
		c.Window = oneOf(rnd, 4*time.Second, time.Minute)
		c.Redelivery = c.Window / 2
	case 1:
		c.Clock = model.ServerClock
	case 2:
		*oneOf(rnd, &c.MaxAttempts, &c.PruneAtMost, &c.Cap) = 1
	}
}

// widenContract waives an invariant or accepts a risk.
func widenContract(h *history.History, rnd *rand.Rand) {
	c := &h.Contract
	if rnd.IntN(3) == 0 {
		c.Waivers = append(c.Waivers, model.Waiver{Invariant: oneOf(rnd, stores.AllReasons()...), Reason: "generated"})
		return
	}
	risk := oneOf(rnd, append(model.Risks(), model.SilentLateComplete)...)
	c.Accepted = append(c.Accepted, model.Acceptance{Risk: risk, Reason: "generated"})
	c.ReleasesByKey = rnd.IntN(2) == 0
	if rnd.IntN(3) == 0 {
		finds := oneOf(rnd, history.FoundNothing, history.FoundExpired, history.FoundReleased, history.FoundSuccessor, history.FoundDone)
		h.Harmless = append(h.Harmless, history.HarmlessCall{Kind: oneOf(rnd, model.Release, model.Complete, model.CompleteClaim), Finds: finds})
	}
}

func editOperation(h *history.History, rnd *rand.Rand) {
	o := &h.Operations[rnd.IntN(len(h.Operations))]
	switch rnd.IntN(7) {
	case 0:
		changeAnswer(h, rnd, nil)
	case 1:
		o.Answer = someAnswer(rnd)
	case 2:
		o.Answer.Token = "not a number"
	case 3:
		o.HasResult = true
		o.Result = "another result"
	case 4:
		o.Lease = 0
		o.Now = oneOf(rnd, o.Now, model.NoInstant)
		o.Answer = someAnswer(rnd)
	case 5:
		for i := o.ID - 1; i < len(h.Operations); i++ {
			h.Operations[i].Payload = 1
			h.Operations[i].Others = 1
		}
	case 6:
		for i := range h.Operations {
			if later := &h.Operations[i]; later.Kind == model.Begin && later.ID >= o.ID {
				later.Kind = model.BeginAs
				later.Nonce = "n1"
			}
		}
	}
}

// addFault lets a fault hit a call, which may keep its answer.
func addFault(h *history.History, rnd *rand.Rand) {
	o := &h.Operations[rnd.IntN(len(h.Operations))]
	o.Fault = len(h.Faults) + 1
	name := oneOf(rnd, "reply-lost", "request-lost", history.ContextCancelled)
	h.Faults = append(h.Faults, history.Fault{ID: o.Fault, Name: name, Worker: o.Worker, Request: 1, From: o.Call, To: o.Return})
	o.Answer = oneOf(rnd, o.Answer, busy(), someAnswer(rnd))
}

// addLateCall lets the worker of some claim make one more call, after all others.
func addLateCall(h *history.History, rnd *rand.Rand) {
	claims := slices.DeleteFunc(slices.Clone(h.Operations), func(o history.Operation) bool { return !o.Granted() })
	if len(claims) == 0 {
		return
	}
	o := oneOf(rnd, claims...)
	o.Kind = oneOf(rnd, model.Complete, model.CompleteClaim, model.Release, model.Extend, model.Bury, model.Replay)
	if o.Kind.Fenced() {
		o.Claim = o.ID
	}
	o.ID = len(h.Operations) + 1
	for _, earlier := range h.Operations {
		o.Call = max(o.Call, earlier.Call+1, earlier.Return+1)
	}
	o.Return = o.Call + 1
	o.Answer = oneOf(rnd, history.Answer{Outcome: model.OK}, o.Answer, someAnswer(rnd))
	h.Operations = append(h.Operations, o)
}

// busy refuses a claim or a delivery, because another worker has the message.
func busy() history.Answer {
	return history.Answer{Outcome: model.OK, State: model.Processing, DeliveryResult: model.ResultInFlight}
}

func someAnswer(rnd *rand.Rand) history.Answer {
	return oneOf(rnd,
		history.Answer{Outcome: model.OK, State: oneOf(rnd, model.Absent, model.Processing, model.Done, model.Mismatch)},
		history.Answer{Outcome: model.Unknown, Refusal: history.Failed},
		history.Answer{Outcome: model.NotApplied, Refusal: oneOf(rnd, history.Failed, history.NotFound)})
}
