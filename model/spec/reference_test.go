package spec_test

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// outcome is all that a caller can see of one call.
type outcome struct {
	accepted bool
	effects  int            // that this call wrote
	record   history.Answer // after the call
}

// transition is one random call of the reference model.
type transition struct {
	call   call
	now    model.Instant
	before history.Answer // the record
	want   outcome

	latestToken int  // before the call
	isOwner     bool // the call presents that token
	wasReleased bool // its claim was released before the call
}

// drawTransitions makes n random calls. Its times are a few whole seconds, so many calls hit the very end of a lease or a window.
func drawTransitions(t *testing.T, seed uint64, n int) (transitions []transition) {
	var (
		rnd       = rand.New(rand.NewPCG(seed, 3))
		reference reference
		clock     time.Duration
		claims    = []int{0} // by token, the operation that got it; no Begin returns the token 0
		released  bool
	)
	seconds := func(from, to int) time.Duration { return time.Duration(from+rnd.IntN(to-from+1)) * sec }
	for i := range n {
		clock += seconds(0, 2)
		latest := len(claims) - 1
		token := max(0, latest-rnd.IntN(2)*rnd.IntN(3)) // mostly the latest one
		next := calls(
			begin(clock).lease(seconds(1, 4)),
			commit(claims[token], clock, 0),
			release(claims[token], clock, clock+seconds(-1, 3)),
			prune(clock-seconds(0, 2)),
		)[rnd.IntN(4)]

		tr := transition{
			call: *next, now: instant(clock), before: reference.Lookup(),
			latestToken: latest, isOwner: next.o.Kind.Fenced() && token == latest, wasReleased: released,
		}
		tr.want.accepted, tr.want.effects = reference.Call(&next.o, token)
		tr.want.record = reference.Lookup()
		transitions = append(transitions, tr)
		wantEffectOnlyIfDone(t, &reference)

		released = tr.isReleasedAfter(tr.want)
		if next.o.Kind == model.Begin && tr.want.accepted {
			claims = append(claims, 2*i+1) // see historyOf
		}
	}
	return transitions
}

func wantEffectOnlyIfDone(t *testing.T, r *reference) {
	t.Helper()
	want := 0
	if r.Lookup().State == model.Done {
		want = 1
	}
	if r.Effects != want {
		t.Fatalf("want %d effects: %+v", want, *r)
	}
}

// historyOf has two operations for each transition: the call, and a Lookup that shows what the call did.
func historyOf(transitions []transition) *history.History {
	var all []*call
	for _, tr := range transitions {
		answered, read := tr.call, lookup()
		answered.o.Answer, read.o.Answer = tr.answers(tr.want)
		if answered.o.Kind == model.CommitEffect {
			answered.rows = tr.want.effects
		}
		all = append(all, &answered, read)
	}
	return newHistory(model.Contract{}, all)
}

// answers returns what the call and the Lookup say if the call has this outcome.
func (tr *transition) answers(o outcome) (ofCall, ofLookup history.Answer) {
	ofLookup = o.record
	ofLookup.Outcome = model.OK
	ofLookup.Yes = o.record.State != model.Absent

	ofCall.Outcome = model.OK
	switch kind := tr.call.o.Kind; {
	case kind == model.Begin:
		ofCall = ofLookup
		ofCall.Yes = o.accepted
	case !o.accepted:
		ofCall = history.Answer{Outcome: model.NotApplied, Refusal: history.Fenced}
	case kind == model.Prune && tr.before.State != model.Absent && o.record.State == model.Absent:
		ofCall.Count = 1
	}
	return ofCall, ofLookup
}

// conceivableOutcomes combines each answer with each effect count and each record. So it has the outcomes with one wrong field, and
// also consistent ones, such as a whole takeover before its time.
func (tr *transition) conceivableOutcomes() (all []outcome) {
	effectCounts := []int{0}
	if tr.call.o.Kind == model.CommitEffect {
		effectCounts = []int{0, 1, 2}
	}
	for _, record := range tr.conceivableRecords() {
		for _, effects := range effectCounts {
			all = append(all, outcome{true, effects, record}, outcome{false, effects, record})
		}
	}
	return all
}

func (tr *transition) conceivableRecords() []history.Answer {
	o := &tr.call.o
	var times []model.Instant
	for _, at := range []model.Instant{tr.now, tr.now.Add(o.Lease), o.VisibleAt, tr.before.LeaseUntil, tr.before.UpdatedAt} {
		if at != model.NoInstant && !slices.Contains(times, at) {
			times = append(times, at.Add(-time.Nanosecond), at, at.Add(time.Nanosecond))
		}
	}
	tokens := []string{strconv.Itoa(max(1, tr.latestToken)), strconv.Itoa(tr.latestToken + 1)}

	records := []history.Answer{{State: model.Absent}, {State: model.Dead}}
	for _, at := range times {
		records = append(records, history.Answer{State: model.Done, UpdatedAt: at})
		for _, token := range tokens {
			for attempts := 1; attempts <= tr.before.Attempts+2; attempts++ {
				records = append(records, history.Answer{State: model.Processing, Token: token, Attempts: attempts, LeaseUntil: at})
			}
		}
	}
	return records
}

// rightOutcomes returns the outcome of the reference model, and those that README.md lists as open choices.
func (tr *transition) rightOutcomes() []outcome {
	kind := tr.call.o.Kind
	ownsClaim := tr.isOwner && tr.before.State == model.Processing
	holdsLease := ownsClaim && !tr.wasReleased && tr.now < tr.before.LeaseUntil

	right := []outcome{tr.want}
	if ownsClaim && !holdsLease { // the store may refuse a late owner
		right = append(right, outcome{accepted: false, record: tr.before})
	}
	if kind == model.Release && !holdsLease { // it may ignore a late release in silence
		right = append(right, outcome{accepted: true, record: tr.before})
	}
	if kind == model.CommitEffect && tr.isOwner && tr.before.State == model.Done { // a retry may restart the dedup window
		right = append(right, outcome{accepted: true, record: history.Answer{State: model.Done, UpdatedAt: tr.now}})
	}
	return right
}

// matches compares two outcomes. A released record may show any token, and any past time for a lease that has ended.
func (tr *transition) matches(got, right outcome) bool {
	if right.record.State == model.Processing && tr.isReleasedAfter(right) {
		got.record.Token = right.record.Token
		if got.record.LeaseUntil <= tr.now && right.record.LeaseUntil <= tr.now {
			got.record.LeaseUntil = right.record.LeaseUntil
		}
	}
	return got == right
}

func (tr *transition) isReleasedAfter(o outcome) bool {
	switch kind := tr.call.o.Kind; {
	case o.accepted && kind == model.Begin:
		return false
	case o.accepted && kind == model.Release && tr.isOwner:
		return true
	}
	return tr.wasReleased
}

// isAllowed asks the rules about an outcome. It overwrites the answers of the transition's two events.
func (tr *transition) isAllowed(o outcome, rules *spec.Rules, before spec.Possible, called, read *spec.Event) bool {
	called.Answer, read.Answer = tr.answers(o)
	called.Rows = o.effects
	after := before.Next(rules, called)
	if called.Kind != model.Begin { // Begin returns the record, so the rules must refuse a wrong one without the Lookup
		after = after.Next(rules, read)
	}
	return len(after) > 0
}

func TestRulesAllowReferenceModel(t *testing.T) {
	for seed := range uint64(500) {
		h := historyOf(drawTransitions(t, seed, 40))
		if err := h.Validate(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if id, before := firstRefused(h); id != 0 {
			t.Fatalf("seed %d: operation %d is refused in %q\n%s", seed, id, describe(h, before), h.Print())
		}
	}
}

func TestRulesRefuseChangedAnswers(t *testing.T) {
	rules := spec.NewRules(model.Contract{})
	for seed := range uint64(100) {
		transitions := drawTransitions(t, seed, 40)
		events := spec.EventsOf(historyOf(transitions))
		before := spec.Fresh()
		for i, tr := range transitions {
			called, read := &events[2*i], &events[2*i+1]
			after := before.Next(rules, called).Next(rules, read)
			right := tr.rightOutcomes()
			for _, o := range tr.conceivableOutcomes() {
				mustAllow := slices.Contains(right, o)
				mayAllow := slices.ContainsFunc(right, func(r outcome) bool { return tr.matches(o, r) })
				switch allowed := tr.isAllowed(o, rules, before, called, read); {
				case allowed && !mayAllow:
					t.Fatalf("seed %d: for operation %d, the rules also allow %+v\n%s", seed, called.ID, o, historyOf(transitions[:i+1]).Print())
				case !allowed && mustAllow:
					t.Fatalf("seed %d: for operation %d, the rules refuse %+v\n%s", seed, called.ID, o, historyOf(transitions[:i+1]).Print())
				}
			}
			before = after
		}
	}
}

// reference answers operations from the reference model.
type reference struct{ model.Reference }

// Call makes the transition for an operation that presents this token. It returns the answer, and the number of new effects.
func (r *reference) Call(o *history.Operation, token int) (accepted bool, effects int) {
	before := r.Effects
	switch o.Kind {
	case model.Begin:
		accepted = r.Claim(o.Now, o.Lease)
	case model.CommitEffect:
		accepted = r.Complete(token, o.Now)
	case model.Release:
		accepted = r.Release(token, o.VisibleAt)
	case model.Prune:
		r.Forget(o.Before)
		return true, 0
	}
	return accepted, r.Effects - before
}

// Lookup returns the fields that mean something in the record's state.
func (r *reference) Lookup() history.Answer {
	switch r.State {
	case model.Processing:
		return history.Answer{State: model.Processing, Token: strconv.Itoa(r.Token), Attempts: r.Attempts, LeaseUntil: r.LeaseUntil}
	case model.Done:
		return history.Answer{State: model.Done, UpdatedAt: r.DoneAt}
	}
	return history.Answer{}
}
