package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// summaryOfStore says what the pass proves, and then where that proof ends.
func summaryOfStore(r *checker.Report) []string {
	var chaos checker.MatrixCell
	for _, cell := range r.Matrix {
		chaos.Add(cell)
	}
	amounts := wording.Counted(r.Counts.Plans, "plan") + ", " + wording.Counted(r.Counts.Faults, "fault")
	proved := r.EffectCount()
	if chaos.Messages > 0 && proved != nil {
		amounts = wording.Counted(chaos.Messages, "message") + ", " + wording.Counted(r.Counts.ChaosFaults, "fault")
		proved = proved[1:] // that line has the same amounts
	}
	return slices.Concat(
		[]string{fmt.Sprintf("%s; %s, seed %d%s", verdict(r), amounts, r.Seed, replays(r))},
		whyPartial(r),
		sentences(proved),
		r.Table.Lines(),
		caveats(r),
		allowed(r),
		worthAdding(r),
		labelled("checked:     ", checked(r)),
		labelled("not checked: ", notChecked(r)),
		labelled("not tested:  ", notTested(r)),
		labelled("not tried:   ", notTried(r, impossibleFaults(r.Scope))),
	)
}

// sentences is for the lines of the effect count.
func sentences(clauses []string) (lines []string) {
	for _, clause := range clauses {
		lines = append(lines, strings.ToUpper(clause[:1])+clause[1:]+".")
	}
	return lines
}

// checked names the invariants that most teams would promise. It is empty for the replay of one plan, which has no scope.
func checked(r *checker.Report) []string {
	const mostNamed = 3
	all := r.Checked()
	if r.Scope == nil || len(all) == 0 {
		return nil
	}
	var names []string
	favourites := []model.InvariantID{model.AtMostOneEffect, model.NoLostEffect, model.ExclusiveClaim, model.DoneStaysDone}
	for _, id := range slices.Concat(favourites, all) {
		isNew := slices.Contains(all, id) && !slices.Contains(names, string(id))
		if isNew && len(names) < mostNamed {
			names = append(names, string(id))
		}
	}
	line := strings.Join(names, ", ") + andMore(len(all)-len(names))
	if r.Completeness == checker.Partial {
		return []string{line + ", but only in part"}
	}
	return []string{line + "; for ci/gate -promised"}
}

// notChecked names each such invariant. Only those about the effect get their reason, because a reader expects them most.
func notChecked(r *checker.Report) (lines []string) {
	var ofEffect, others []string
	for _, u := range r.Unchecked {
		name := string(u.Invariant)
		switch {
		case u.Invariant == model.AtMostOneEffect, u.Invariant == model.NoLostEffect:
			ofEffect = append(ofEffect, fmt.Sprintf("%s (%s)", name, u.Why))
		case !slices.Contains(others, name):
			others = append(others, name)
		}
	}
	const width = 83 // 100 columns with the label
	for _, item := range slices.Concat(ofEffect, others) {
		last := len(lines) - 1
		if last >= 0 && len(lines[last])+len(item) <= width {
			lines[last] += ", " + item
		} else {
			lines = append(lines, item)
		}
	}
	return lines
}

// notTested is empty for a whole consumer, which has no caller of the team's own.
func notTested(r *checker.Report) []string {
	if r.Reading == "" {
		return nil
	}
	return []string{"your code that calls this store; use scenarios.Idempotent"}
}

// impossibleFaults are those that the test could not cause on its server.
func impossibleFaults(s *checker.Scope) (names []string) {
	switch {
	case s == nil:
		return nil
	case s.OnFile && s.InProcess:
		return []string{"a second process on the file", "a crash inside a call", "a power cut"}
	case s.OnFile:
		return []string{"a power cut"}
	case s.InProcess:
		return []string{"faults of a server (the kit sees none)"}
	}
	for _, class := range plan.FaultClasses() {
		if class.OfServer() && !slices.Contains(s.FaultClasses, string(class)) {
			names = append(names, class.Faults())
		}
	}
	return names
}

func andMore(n int) string {
	if n <= 0 {
		return ""
	}
	return fmt.Sprintf(" and %d more", n)
}
