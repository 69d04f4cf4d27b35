package report

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// effectCount says what became of the messages. For a store it reads the guarantee matrix, because only the chaos tier delivers
// each message until it is settled.
func effectCount(r *checker.Report) []string {
	if r.OfHandler() {
		return []string{deliveriesOfScenes(r) + r.Outcome()}
	}
	var lines []string
	if len(r.Doubts) > 0 {
		lines = append(lines, "no bug was proved but doubts remain")
	}
	if addUp(r.Matrix).Messages == 0 {
		return append(lines, withoutChaos(r))
	}
	lines = append(lines, deliveriesOfChaos(r))

	committed := withModes(r.Matrix, plan.Committed, plan.InInbox, plan.ByConsumer)
	guarded := withModes(r.Matrix, plan.EffectMode(model.UniqueKey), plan.EffectMode(model.ForwardOnly), plan.EffectMode(model.IdempotencyKey))
	unguarded := withModes(r.Matrix, plan.EffectMode(model.Unguarded), plan.EffectMode(model.FencingToken))
	switch {
	case addUp(committed).Messages > 0:
		lines = append(lines, howOften("committed effect", committed))
	case len(r.Doubts) == 0:
		lines = append(lines, "within the dedup window, the store never granted a message that was held or DONE"+exceptions(r))
	}
	if addUp(guarded).Messages > 0 {
		lines = append(lines, howOften("external effect that its receiver deduplicates", guarded))
	}
	if addUp(unguarded).Messages > 0 {
		lines = append(lines, withoutGuard(addUp(unguarded)))
	}
	return lines
}

// deliveriesOfScenes begins the line of a handler, a loop or a relay.
func deliveriesOfScenes(r *checker.Report) string {
	switch {
	case r.Counts.Keys == 0:
		return ""
	case r.Scenario == string(plan.Relay):
		return counted(r.Counts.Keys, "event") + ": "
	}
	return delivered(r.Counts.Keys, r.Counts.Operations) + ": "
}

func withoutChaos(r *checker.Report) string {
	judged := counted(r.Counts.Operations, "call")
	if len(r.Doubts) > 0 {
		return judged + " ran; only the chaos tier counts effects"
	}
	return fmt.Sprintf("the checked invariants held in %s%s; only the chaos tier counts effects", judged, exceptions(r))
}

func deliveriesOfChaos(r *checker.Report) string {
	all := addUp(r.Matrix)
	line := fmt.Sprintf("%s under %s", delivered(all.Messages, all.Deliveries), counted(r.Counts.ChaosFaults, "injected fault"))
	if neededRisk(r) {
		line += "; messages that needed an accepted risk are not counted"
	}
	return line
}

func delivered(messages, deliveries int) string {
	verb := "were"
	if messages == 1 {
		verb = "was"
	}
	return fmt.Sprintf("%s %s delivered %s", counted(messages, "message"), verb, counted(deliveries, "time"))
}

// exceptions names all that lets a store pass although it granted a message that was held, or DONE within its dedup window.
func exceptions(r *checker.Report) string {
	var names []string
	for _, exception := range []struct {
		applies bool
		name    string
	}{
		{neededRisk(r), "an accepted risk"},
		{len(r.Waivers) > 0, "a waiver"},
		{mayHaveLostData(r), "LosesOnCrash"},
		{hasFact(r, "window-from-claim"), "WindowFromClaim"},
		{hasFact(r, "cap") || sawCap(r), "the pressure of a full cache"},
	} {
		if exception.applies {
			names = append(names, exception.name)
		}
	}
	if names == nil {
		return ""
	}
	return ", except under " + strings.Join(names, " or ")
}

// howOften is for effects that should happen exactly once. It goes by the counts alone, because a fact or a risk can lift that
// guarantee in some cells.
func howOften(effect string, cells checker.Matrix) string {
	all := addUp(cells)
	line := fmt.Sprintf("each %s happened exactly once: %s", effect, share(all))
	if all.Lost+all.Repeated > 0 {
		line = fmt.Sprintf("not each %s happened exactly once: %s did", effect, share(all))
		if all.Lost > 0 {
			line += fmt.Sprintf(", %s got lost", grouped(all.Lost))
		}
		if all.Repeated > 0 {
			line += fmt.Sprintf(", %s happened again", grouped(all.Repeated))
		}
		if !slices.ContainsFunc(cells, breaksGuarantee) {
			line += ", under faults for which the test has given up that guarantee"
		}
	}
	network := addUp(slices.DeleteFunc(slices.Clone(cells), func(c checker.MatrixCell) bool {
		return c.FaultClass != string(plan.ClassNetwork) || c.Faults == 0
	}))
	if network.Messages >= checker.EnoughMessages {
		line += fmt.Sprintf("; %s under toxiproxy's network faults", share(network))
	}
	if all.Dead > 0 {
		line += "; dead letters without an effect: " + grouped(all.Dead)
	}
	return line
}

func breaksGuarantee(c checker.MatrixCell) bool { return c.Guaranteed && c.Lost+c.Repeated > 0 }

// share leaves out dead letters, because a message that was put aside owes no effect.
func share(c checker.MatrixCell) string {
	return grouped(c.Once) + " of " + grouped(c.Messages-c.Dead)
}

// withoutGuard is for external effects such as an e-mail, which a second worker repeats if the first one fails before DONE.
func withoutGuard(c checker.MatrixCell) string {
	line := fmt.Sprintf("%s had %s", counted(c.Messages, "unguarded external effect"), counted(c.Extra, "repeat"))
	const cause = ": a worker failed or stalled between its effect and DONE"
	switch {
	case c.Unavoidable == 0:
	case c.Unavoidable == c.Extra:
		line += ", which no store could prevent" + cause
	default:
		line += ", and no store could prevent " + grouped(c.Unavoidable) + " of them" + cause
	}
	if c.Lost > 0 {
		line += "; " + grouped(c.Lost) + " got lost"
	}
	return line
}

func withModes(m checker.Matrix, modes ...plan.EffectMode) checker.Matrix {
	return slices.DeleteFunc(slices.Clone(m), func(c checker.MatrixCell) bool {
		return !slices.Contains(modes, plan.EffectMode(c.EffectMode))
	})
}

func addUp(m checker.Matrix) (sum checker.MatrixCell) {
	for _, c := range m {
		sum.Add(c)
	}
	return sum
}

func counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return grouped(n) + " " + noun + "s"
}

// grouped writes 11870 as 11,870.
func grouped(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", grouped(n/1000), n%1000)
}
