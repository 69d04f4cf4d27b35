package playscenes

import (
	"slices"
	"testing"
	"time"

	"github.com/effectonce/effectonce/ci/testlevel"
)

// possibleResults returns each way in which a rerun can end.
func possibleResults(kind rerunKind) []result {
	switch kind {
	case alone, sideBySide:
		return []result{passed, failed, timedOut}
	case withLongWait:
		return []result{passed, failed, timedOut, wasLate}
	case withSuspects, withFewerSuspects:
		return []result{passed, failed, broken}
	}
	return []result{passed, failed}
}

// allViolations has each combination of the facts and shortcuts that [next] reads.
func allViolations() []violation {
	violations := []violation{{optional: ^NoShortcuts}}
	double := func(change func(*violation)) {
		for _, v := range violations {
			change(&v)
			violations = append(violations, v)
		}
	}
	for shortcut := range (controllable | ParallelNamespaces | Parallel).each() {
		double(func(v *violation) { v.taken |= shortcut })
	}
	double(func(v *violation) { v.isProved = true })
	double(func(v *violation) { v.needsHeartbeat = true })
	double(func(v *violation) { v.hasOverdueJob = true })
	double(func(v *violation) { v.hadShortWait = v.hasOverdueJob })
	double(func(v *violation) { v.longPause = time.Second })
	double(func(v *violation) { v.examined = v.taken &^ (ReusedWorkers | Aged) })
	double(func(v *violation) { v.optional = ReusedBackends }) // as in a loop or a relay
	return violations
}

// conclusion is one way from a violation to its ending.
type conclusion struct {
	evidence
	step
	hasDoubt bool // any step on the way had one
}

// follow calls visit for each conclusion that some results of the reruns lead to.
func follow(t *testing.T, c conclusion, visit func(conclusion)) {
	const mostReruns = 20
	if len(c.reruns) > mostReruns {
		t.Fatalf("the confirmation does not end: %+v", c)
	}
	c.step = next(c.evidence)
	c.hasDoubt = c.hasDoubt || c.doubt != ""
	if (c.ending == 0) == (c.rerun.kind == 0) {
		t.Fatalf("want either a rerun or an ending: %+v", c)
	}
	if c.ending != 0 {
		visit(c)
		return
	}
	before := c.reruns
	for _, c.rerun.result = range possibleResults(c.rerun.kind) {
		c.reruns = append(before, c.rerun)
		follow(t, c, visit)
	}
}

// allowsCompletePass reports whether the violation leaves no trace in the verdict.
func (c conclusion) allowsCompletePass() bool {
	isExcused := c.ending == goOn || (c.ending == replayCounts && c.endsWith(patiently, passed))
	return isExcused && !c.hasDoubt
}

// repeatsWithShortcuts reports whether the violation has come back in each control run that took its shortcuts.
func (c conclusion) repeatsWithShortcuts() bool {
	return c.count(withSuspects) == controlRuns && !c.has(withSuspects, passed) && !c.has(withSuspects, broken)
}

// hasControlRun reports whether a control run excuses a timeout. It may be that of an earlier violation.
func (c conclusion) hasControlRun() bool {
	excuses := []bool{
		c.repeatsWithShortcuts(),
		c.has(patiently, passed),
		c.has(withLongWait, wasLate),
		c.has(sideBySide, timedOut),
		c.has(allScenes, passed) && !c.hasOverdueJob,
		c.examined.Has(c.taken),
	}
	return slices.Contains(excuses, true)
}

func TestAllEvidenceHasASoundConclusion(t *testing.T) {
	testlevel.CI(t, "it tries each combination of evidence")
	endings := map[ending]int{}
	check := func(c conclusion) {
		endings[c.ending]++
		hasFailedAlone := c.has(alone, failed) || c.has(patiently, failed) || c.has(withLongWait, failed)
		canBlameKit := c.restsOnTime() || c.took(ReusedWorkers|Aged|SpeedOnly)
		switch {
		case c.count(alone) == 0:
			t.Fatalf("the plan never ran alone: %+v", c)
		case hasFailedAlone && c.ending != replayCounts:
			t.Fatalf("a violation that happened again does not count: %+v", c)
		case c.ending == violationStands && canBlameKit:
			t.Fatalf("the code is accused, although the kit or the machine may be at fault: %+v", c)
		case c.allowsCompletePass() && !c.hasControlRun():
			t.Fatalf("the pass is complete without a control run: %+v", c)
		case c.allowsCompletePass() && c.has(withLongWait, timedOut):
			t.Fatalf("a job is excused, although it was missing without shortcuts and with all the time: %+v", c)
		case c.allowsCompletePass() && c.isProved && !c.repeatsWithShortcuts():
			t.Fatalf("proved harm is excused, although no shortcut has caused it again: %+v", c)
		case c.cause.Has(ReusedWorkers), c.cause&^c.taken != NoShortcuts:
			t.Fatalf("a shortcut is blamed that production has, or that the run did not take: %+v", c)
		}
	}
	for _, v := range allViolations() {
		follow(t, conclusion{evidence: evidence{violation: v}}, check)
	}
	if len(endings) != int(staysUnconfirmed) {
		t.Errorf("want each ending, got %v", endings)
	}
	t.Log("conclusions by their ending:", endings)
}
