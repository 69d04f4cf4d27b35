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
		return append(lines, lineWithoutChaos(r))
	}
	lines = append(lines, deliveriesOfChaos(r))

	committed := withModes(r.Matrix, plan.Committed, plan.InInbox, plan.ByConsumer)
	guarded := withModes(r.Matrix, plan.EffectMode(model.UniqueKey), plan.EffectMode(model.ForwardOnly), plan.EffectMode(model.IdempotencyKey))
	unguarded := withModes(r.Matrix, plan.EffectMode(model.Unguarded), plan.EffectMode(model.FencingToken))
	switch {
	case addUp(committed).Messages > 0:
		lines = append(lines, exactlyOnceLine("committed effect", committed))
	case len(r.Doubts) == 0:
		lines = append(lines, "within the dedup window, the store never granted a message that was held or DONE"+exceptions(r))
	}
	if addUp(guarded).Messages > 0 {
		lines = append(lines, exactlyOnceLine("external effect that its receiver deduplicates", guarded))
	}
	if addUp(unguarded).Messages > 0 {
		lines = append(lines, unguardedLine(addUp(unguarded)))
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

func lineWithoutChaos(r *checker.Report) string {
	judged := counted(r.Counts.Operations, "call")
	if len(r.Doubts) > 0 {
		return judged + " ran; only the chaos tier counts effects"
	}
	return fmt.Sprintf("the checked invariants held in %s%s; only the chaos tier counts effects", judged, exceptions(r))
}

func deliveriesOfChaos(r *checker.Report) string {
	total := addUp(r.Matrix)
	line := fmt.Sprintf("%s under %s", delivered(total.Messages, total.Deliveries), counted(r.Counts.ChaosFaults, "injected fault"))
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

// exceptions ends a sentence with the excuses that apply to this run. Each of them lets a store pass although it granted a message
// that was held, or DONE within its dedup window.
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

// exactlyOnceLine is the line for effects that should happen exactly once. It goes by the counts alone, because a fact or a risk
// can lift that guarantee in some cells.
func exactlyOnceLine(effect string, cells checker.Matrix) string {
	total := addUp(cells)
	line := fmt.Sprintf("each %s happened exactly once: %s", effect, shareOnce(total))
	if total.Lost+total.Repeated > 0 {
		line = fmt.Sprintf("not each %s happened exactly once: %s did", effect, shareOnce(total))
		if total.Lost > 0 {
			line += fmt.Sprintf(", %s got lost", grouped(total.Lost))
		}
		if total.Repeated > 0 {
			line += fmt.Sprintf(", %s happened again", grouped(total.Repeated))
		}
		if !slices.ContainsFunc(cells, breaksGuarantee) {
			line += ", under faults for which the test has given up that guarantee"
		}
	}
	network := addUp(withNetworkFaults(cells))
	if network.Messages >= checker.EnoughMessages {
		line += fmt.Sprintf("; %s under toxiproxy's network faults", shareOnce(network))
	}
	if total.Dead > 0 {
		line += "; dead letters without an effect: " + grouped(total.Dead)
	}
	return line
}

func breaksGuarantee(c checker.MatrixCell) bool { return c.Guaranteed && c.Lost+c.Repeated > 0 }

// shareOnce says how many messages had their effect exactly once, as in "98 of 100". It leaves out dead letters, because a message
// that was put aside owes no effect.
func shareOnce(c checker.MatrixCell) string {
	return grouped(c.Once) + " of " + grouped(c.Messages-c.Dead)
}

// unguardedLine is for external effects such as an e-mail, which a second worker repeats if the first one fails before DONE.
func unguardedLine(c checker.MatrixCell) string {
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

func withNetworkFaults(m checker.Matrix) checker.Matrix {
	return slices.DeleteFunc(slices.Clone(m), func(c checker.MatrixCell) bool {
		return c.FaultClass != string(plan.ClassNetwork) || c.Faults == 0
	})
}

func addUp(m checker.Matrix) (sum checker.MatrixCell) {
	for _, c := range m {
		sum.Add(c)
	}
	return sum
}

// counted writes a number with its noun, such as "1 plan" or "1,200 plans".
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
