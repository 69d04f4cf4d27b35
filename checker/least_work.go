package checker

import (
	"fmt"
	"maps"
	"slices"

	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
)

// Completeness says whether a pass has done the least work: the minimum coverage that its kind of test requires.
type Completeness string

// The values of Completeness. In a report of an older release it is empty.
const (
	Complete Completeness = "complete"
	Partial  Completeness = "partial"
)

// Scope describes the tested code and its server. It decides which rows of the least work apply. No option of a run changes it.
type Scope struct {
	InProcess bool `json:"in_process,omitempty"` // the code sends no requests
	OnFile    bool `json:"on_file,omitempty"`    // its database has no network
	RealTime  bool `json:"real_time,omitempty"`  // plans wait for leases
	// NamesFunctions says that the test plugs its store in with a struct such as adapters.ByKey, and implements no interface.
	NamesFunctions bool `json:"names_functions,omitempty"`
	// HasSchedules says that two instances of a consume loop can make requests for one message at once.
	HasSchedules bool `json:"has_schedules,omitempty"`
	// HandWritten has the names of the hand-written plans. Shortened says that some were cut down for a slow store.
	HandWritten []string `json:"named"`
	Shortened   bool     `json:"shortened,omitempty"`
	// Situations says which tier has to reach each situation.
	Situations map[string]string `json:"situations,omitempty"`
	// FaultClasses can be tried. Those in OfServer break the server, and Toxics are the faults of the network.
	FaultClasses []string `json:"classes,omitempty"`
	OfServer     []string `json:"of_server,omitempty"`
	Toxics       []string `json:"toxics,omitempty"`
	// LateOwnersOpen says that a completion names no claim, and that the contract gives no reason why that is right.
	LateOwnersOpen bool `json:"late_owners_open,omitempty"`
	// TTLAbove is the longest TTL that plans can await, if the store's is longer.
	TTLAbove string `json:"ttl_above,omitempty"`
	// LeaseFillsWindow says that the store's fixed lease is as long as its dedup window.
	LeaseFillsWindow bool `json:"lease_fills_window,omitempty"`
	// Grows names the tables or keys that kept an entry for each message after the store had forgotten it.
	Grows string `json:"grows,omitempty"`
	_     struct{}
}

// Shortfall is a part of the least work that a run has not done.
type Shortfall struct {
	What string `json:"what"`
	// Tier and FaultClass say which random plans would help, if any. Missing is how many plans, messages or hits are lacking.
	Tier       string `json:"tier,omitempty"`
	FaultClass string `json:"class,omitempty"`
	Missing    int    `json:"missing,omitempty"`
	_          struct{}
}

// leastWork returns the shortfalls of a report, with one entry for each requirement. The table here is for stores, inboxes and
// consumers. checker/README.md gives the reason for each row.
func leastWork(r *Report) [][]Shortfall {
	if r.OfHandler() {
		return leastWorkOfScenes(r)
	}
	s := r.Scope
	steppedPlans, concurrentPlans := 300, 60
	if s.RealTime {
		steppedPlans, concurrentPlans = 100, 20
	}
	loaded := []string{"network", "request", "worker-crash", "window"}
	races := r.searched("the search of interleavings", SearchBound{Preemptions: 1, Faults: 1})
	if s.InProcess {
		races = r.overlapped(EnoughOverlaps)
	}
	return [][]Shortfall{
		r.leftNoDoubt(),
		r.decidedLateOwners(),
		r.awaitedTTL(),
		r.tookOverInWindow(),
		r.sawDataShrink(),
		r.playedHandWritten(),
		races,
		r.racedOvertakings(),
		r.ranRandomPlans("stepped", steppedPlans),
		r.ranRandomPlans("concurrent", concurrentPlans),
		r.reachedSituations(),
		r.metFaults(),
		r.keptGuarantees(loaded, s.InProcess && !s.RealTime),
		r.hitByToxics(),
	}
}

// Assess sets Completeness and Shortfalls from the report's other fields, and takes the violated invariants out of Unchecked. Call
// it again after adding up shards.
func (r *Report) Assess() {
	r.Completeness = ""
	r.Shortfalls = nil
	if len(r.Doubts) > 0 {
		r.Table = r.Table.InDoubt()
	}
	if slices.ContainsFunc(r.Unchecked, r.isViolated) { // another call than the one that its reason names has shown it
		r.Unchecked = slices.DeleteFunc(slices.Clone(r.Unchecked), r.isViolated)
	}
	if r.Scope == nil || r.Verdict == Violated || r.Verdict == Undecided {
		return
	}
	r.Shortfalls = slices.Concat(leastWork(r)...)
	r.Completeness = Complete
	if len(r.Shortfalls) > 0 {
		r.Completeness = Partial
	}
}

func newShortfall(format string, args ...any) []Shortfall {
	return []Shortfall{{What: fmt.Sprintf(format, args...)}}
}

// decidedLateOwners requires that the test says whether a late owner may complete a message. That is unnecessary if the store
// refused every such call, for example because its handles remember their claims.
func (r *Report) decidedLateOwners() []Shortfall {
	tries, accepted := r.Counts.CompletedByOthers, r.Counts.AcceptedFromOthers
	refusedAll := tries > 0 && accepted == 0
	if !r.Scope.LateOwnersOpen || refusedAll {
		return nil
	}
	fenced := "model.Fencer"
	if r.Scope.NamesFunctions {
		fenced = "ByClaim.Complete"
	}
	seen := ""
	if tries > 0 {
		seen = fmt.Sprintf(" (%d of %d tries)", accepted, tries)
	}
	return newShortfall("a late worker can complete a message that another worker has taken over, because Complete names no claim%s: "+
		"let the completion check the claim (%s), or state in Contract.CompletesByKey why this is right for your store, or add %s",
		seen, fenced, wording.LineToAccept(model.LateWorker))
}

func (r *Report) awaitedTTL() []Shortfall {
	if r.Scope.TTLAbove == "" {
		return nil
	}
	const unseen = "no plan saw a DONE record last until its TTL and end there, because the plans' time does not move that TTL: " +
		"give the store under test a TTL of at most %s"
	if r.Scope.InProcess && r.Scope.NamesFunctions {
		return newShortfall(unseen+", or replace scenarios.InMemory( with scenarios.InMemoryWithFakeClock(t, "+
			"and there use Close, never t.Cleanup or t.Context()", r.Scope.TTLAbove)
	}
	if !r.Scope.InProcess && !r.Scope.NamesFunctions {
		return newShortfall(unseen+", or plug it in with Database.Store, which ages its data", r.Scope.TTLAbove)
	}
	return newShortfall(unseen, r.Scope.TTLAbove)
}

func (r *Report) tookOverInWindow() []Shortfall {
	if !r.Scope.LeaseFillsWindow {
		return nil
	}
	return newShortfall("no worker can take over a message within the dedup window, because the lease is as long: after a crash, every redelivery "+
		"in that time is refused. Give a claim a shorter time than a DONE record, or add %s", wording.LineToAccept(model.CrashBlocksMessage))
}

func (r *Report) sawDataShrink() []Shortfall {
	if r.Scope.Grows == "" {
		return nil
	}
	return newShortfall("the server keeps an entry in %s for each message that the store has forgotten, so that grows for ever. "+
		"Delete those entries in Prune, or give them a TTL. If a job of yours removes them, call it in Prune", r.Scope.Grows)
}

func (r *Report) playedHandWritten() []Shortfall {
	open := slices.DeleteFunc(slices.Clone(r.Scope.HandWritten), func(name string) bool { return slices.Contains(r.HandWritten, name) })
	switch {
	case len(open) > 0:
		return r.shortfallOf(WorkMissing, "%d of %d hand-written plans did not run, such as %q", len(open), len(r.Scope.HandWritten), open[0])
	case r.Scope.Shortened:
		return r.shortfallOf(WorkMissing, "the hand-written plans with many messages were shortened, because the store is slow")
	}
	return nil
}

func (r *Report) searched(search string, least SearchBound) []Shortfall {
	s := r.Search
	switch {
	case s == nil:
		return r.shortfallOf(WorkMissing, "%s did not run", search)
	case s.wasSkipped():
		return r.shortfallOf(r.kindOf(s.Why), "schedules not searched, because %s", s.Why)
	case !s.Completed.covers(least) && !s.Main.covers(least) && !s.Faultless.covers(least):
		why := s.Why
		if least.Faults == 0 && s.WhyNotFaultless != "" {
			why = s.WhyNotFaultless
		}
		return r.shortfallFrom(Note{
			Kind:  r.kindOf(why),
			Text:  fmt.Sprintf("%s did not complete %s, because %s", search, least.limits(), why),
			Brief: fmt.Sprintf("%s did not complete, because %s", search, why),
		})
	}
	return nil
}

func (r *Report) overlapped(least int) []Shortfall {
	l := r.Lockstep
	switch {
	case l == nil:
		return r.shortfallOf(WorkMissing, "no forced race of two calls ran")
	case l.Least < least:
		return r.shortfallOf(r.kindOf(l.Why), "a pair of calls overlapped only %d of %d times inside the store, because %s", l.Least, least, l.Why)
	}
	return nil
}

func (r *Report) ranRandomPlans(tier string, least int) []Shortfall {
	ran := r.RandomPlans[tier]
	if ran >= least {
		return nil
	}
	shortfalls := r.shortfallFrom(Note{
		Kind:  WorkMissing,
		Text:  fmt.Sprintf("only %d of %d distinct random plans of the %s tier ran", ran, least, tier),
		Brief: fmt.Sprintf("only %d of %d random cases ran", ran, least),
	})
	shortfalls[0].Tier = tier
	shortfalls[0].Missing = least - ran
	return shortfalls
}

// reachedSituations has one shortfall for each tier.
func (r *Report) reachedSituations() (shortfalls []Shortfall) {
	missed := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(r.Scope.Situations)) {
		if r.Reached[name] == 0 {
			tier := r.Scope.Situations[name]
			missed[tier] = append(missed[tier], name)
		}
	}
	for _, tier := range slices.Sorted(maps.Keys(missed)) {
		names := missed[tier]
		what := fmt.Sprintf("no random plan reached %q", names[0])
		if len(names) > 1 {
			what += fmt.Sprintf(" and %d more situations", len(names)-1)
		}
		shortfalls = append(shortfalls, Shortfall{What: what, Tier: tier, Missing: len(names)})
	}
	return shortfalls
}

// met reports whether a fault of the class has changed something.
func (r *Report) met(class string) bool {
	return slices.ContainsFunc(r.Matrix, func(c MatrixCell) bool {
		hadFault := c.Faults > 0 || class == "none"
		return c.FaultClass == class && c.Plans > 0 && hadFault
	})
}

func (r *Report) metFaults() (shortfalls []Shortfall) {
	for _, class := range r.Scope.FaultClasses {
		if !r.met(class) {
			shortfalls = append(shortfalls, Shortfall{What: "no fault of the class " + class + " happened", Tier: "chaos", FaultClass: class, Missing: 1})
		}
	}
	return shortfalls
}

// keptGuarantees requires [EnoughMessages] in the first guaranteed cell of each class in loaded. With everyCell it requires them in
// every guaranteed cell of every class. Classes that break the server are exempt.
func (r *Report) keptGuarantees(loaded []string, everyCell bool) (shortfalls []Shortfall) {
	for _, class := range r.Scope.FaultClasses {
		cells := slices.DeleteFunc(slices.Clone(r.Matrix), func(c MatrixCell) bool { return c.FaultClass != class || !c.Guaranteed })
		if len(cells) == 0 || !r.met(class) || slices.Contains(r.Scope.OfServer, class) {
			continue
		}
		if !everyCell && !slices.Contains(loaded, class) {
			continue
		}
		c := cells[0]
		if everyCell {
			c = slices.MinFunc(cells, func(a, b MatrixCell) int { return a.Once - b.Once })
		}
		if c.Once < EnoughMessages {
			what := fmt.Sprintf("only %d of %d messages had their effect under the class %s", c.Once, EnoughMessages, class)
			shortfalls = append(shortfalls, Shortfall{What: what, Tier: "chaos", FaultClass: class, Missing: EnoughMessages - c.Once})
		}
	}
	return shortfalls
}

func (r *Report) hitByToxics() []Shortfall {
	idle := slices.DeleteFunc(slices.Clone(r.Scope.Toxics), func(toxic string) bool { return r.Toxics[toxic] > 0 })
	if len(idle) == 0 || !r.met("network") {
		return nil
	}
	what := fmt.Sprintf("these network faults hit no request: %v", idle)
	return []Shortfall{{What: what, Tier: "chaos", FaultClass: "network", Missing: len(idle)}}
}
