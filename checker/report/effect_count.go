package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/wording"
	"github.com/effectonce/effectonce/model"
)

// EffectCount says in a few lines what became of the messages. The test's summary, the page and the gate all show these lines.
// Only a pass has any, because other runs may end before their messages are settled. The lines quote no text of the report.
//
// For a store it reads Matrix, because only the chaos tier delivers each message until it is settled. The field Effects also counts
// the other tiers, whose plans may end before a message has had its effect.
func (r *Report) EffectCount() []string {
	if r.Verdict != Pass {
		return nil
	}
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

	committed := withModes(r.Matrix, "committed", "inbox", "own")
	guarded := withModes(r.Matrix, string(model.UniqueKey), string(model.ForwardOnly), string(model.IdempotencyKey))
	unguarded := withModes(r.Matrix, string(model.Unguarded), string(model.FencingToken))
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
func deliveriesOfScenes(r *Report) string {
	switch {
	case r.Counts.Keys == 0:
		return ""
	case r.Scenario == relayScenario:
		return wording.Counted(r.Counts.Keys, "event") + ": "
	}
	return delivered(r.Counts.Keys, r.Counts.Operations) + ": "
}

func lineWithoutChaos(r *Report) string {
	judged := wording.Counted(r.Counts.Operations, "call")
	if len(r.Doubts) > 0 {
		return judged + " ran; only the chaos tier counts effects"
	}
	return fmt.Sprintf("the checked invariants held in %s%s; only the chaos tier counts effects", judged, exceptions(r))
}

func deliveriesOfChaos(r *Report) string {
	total := addUp(r.Matrix)
	line := fmt.Sprintf("%s under %s", delivered(total.Messages, total.Deliveries), wording.Counted(r.Counts.ChaosFaults, "injected fault"))
	if total.Deliveries == 0 { // older releases counted neither the deliveries nor the faults of this tier
		line = "the chaos tier delivered " + wording.Counted(total.Messages, "message")
	}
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
	return fmt.Sprintf("%s %s delivered %s", wording.Counted(messages, "message"), verb, wording.Counted(deliveries, "time"))
}

// exceptions ends a sentence with the excuses that apply to this run. Each of them lets a store pass although it granted a message
// that was held, or DONE within its dedup window.
func exceptions(r *Report) string {
	var names []string
	for _, exception := range []struct {
		applies bool
		name    string
	}{
		{neededRisk(r), "an accepted risk"},
		{hasWaiver(r), "a waiver"},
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
func exactlyOnceLine(effect string, cells Matrix) string {
	total := addUp(cells)
	line := fmt.Sprintf("each %s happened exactly once: %s", effect, shareOnce(total))
	if total.Lost+total.Repeated > 0 {
		line = fmt.Sprintf("not each %s happened exactly once: %s did", effect, shareOnce(total))
		if total.Repeated == 0 {
			line = fmt.Sprintf("each %s happened at most once: %s happened", effect, shareOnce(total))
		}
		if total.Lost > 0 {
			line += fmt.Sprintf(", %s got lost", wording.Grouped(total.Lost))
		}
		if total.Repeated > 0 {
			line += fmt.Sprintf(", %s happened again", wording.Grouped(total.Repeated))
		}
		if !slices.ContainsFunc(cells, breaksGuarantee) {
			line += ", under faults for which the test has given up that guarantee"
		}
	}
	network := addUp(withNetworkFaults(cells))
	if network.Messages >= EnoughMessages {
		line += fmt.Sprintf("; %s under toxiproxy's network faults", shareOnce(network))
	}
	if total.Dead > 0 {
		line += "; dead letters without an effect: " + wording.Grouped(total.Dead)
	}
	return line
}

func breaksGuarantee(c MatrixCell) bool { return c.Guaranteed && c.Lost+c.Repeated > 0 }

// shareOnce says how many messages had their effect exactly once, as in "98 of 100". It leaves out dead letters, because a message
// that was put aside owes no effect.
func shareOnce(c MatrixCell) string {
	return wording.Grouped(c.Once) + " of " + wording.Grouped(c.Messages-c.Dead)
}

// unguardedLine is for external effects such as an e-mail, which a second worker repeats if the first one fails before DONE.
func unguardedLine(c MatrixCell) string {
	line := fmt.Sprintf("%s had %s", wording.Counted(c.Messages, "unguarded external effect"), wording.Counted(c.Extra, "repeat"))
	const cause = ": a worker failed or stalled between its effect and DONE"
	switch {
	case c.Unavoidable == 0:
	case c.Unavoidable == c.Extra:
		line += ", which no store could prevent" + cause
	default:
		line += ", and no store could prevent " + wording.Grouped(c.Unavoidable) + " of them" + cause
	}
	if c.Lost > 0 {
		line += "; " + wording.Grouped(c.Lost) + " got lost"
	}
	return line
}

func withModes(m Matrix, modes ...string) Matrix {
	return slices.DeleteFunc(slices.Clone(m), func(c MatrixCell) bool {
		return !slices.Contains(modes, c.EffectMode)
	})
}

func withNetworkFaults(m Matrix) Matrix {
	return slices.DeleteFunc(slices.Clone(m), func(c MatrixCell) bool {
		return c.FaultClass != "network" || c.Faults == 0
	})
}

func addUp(m Matrix) (sum MatrixCell) {
	for _, c := range m {
		sum.Add(c)
	}
	return sum
}
