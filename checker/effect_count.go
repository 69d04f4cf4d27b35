package checker

import (
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
)

// EffectCount says in a few lines what became of the messages. The test's summary, the page and the gate all show these lines.
// Only a pass has any, because other runs may end before their messages are settled. The lines quote no text of the report.
//
// For a store it reads Matrix, because only the chaos tier delivers each message until it is settled. The first line then says how
// much that tier ran. The field Effects also counts the other tiers, whose plans may end before a message has had its effect.
func (r *Report) EffectCount() []string {
	if r.Verdict != Pass {
		return nil
	}
	if r.OfHandler() {
		return []string{deliveriesOfScenes(r) + r.Outcome()}
	}
	var lines []string
	ranChaos := addUp(r.Matrix).Messages > 0
	if ranChaos {
		lines = append(lines, deliveriesOfChaos(r))
	}
	if hidesReasonOfRefusal(r) {
		lines = append(lines, warningOfRefusal(r))
	}
	if len(r.Doubts) > 0 {
		lines = append(lines, "no bug was proved but doubts remain")
	}
	if !ranChaos {
		return append(lines, lineWithoutChaos(r))
	}

	// The other modes have a receiver that drops duplicates. The kit plays that receiver, so their counts say nothing about the store.
	committed := withModes(r.Matrix, "committed", "inbox", "own")
	outside := addUp(withModes(r.Matrix, string(model.Unguarded), string(model.FencingToken)))
	commits := addUp(committed).Messages > 0
	switch {
	case commits:
		lines = append(lines, exactlyOnceLine(r, committed))
	case len(r.Doubts) == 0:
		lines = append(lines, lineOfGrants(r))
	}
	if outside.Extra > 0 {
		lines = append(lines, lineOfRepeats(outside, commits))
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

func deliveriesOfChaos(r *Report) string {
	total := addUp(r.Matrix)
	if total.Deliveries == 0 { // older releases counted neither the deliveries nor the faults of this tier
		return "the chaos tier delivered " + wording.Counted(total.Messages, "message")
	}
	return fmt.Sprintf("%s under %s", delivered(total.Messages, total.Deliveries), wording.Counted(r.Counts.ChaosFaults, "injected fault"))
}

// hidesReasonOfRefusal reports whether a caller may take the claim of a crashed worker for DONE. An inbox or a marker has no lease.
func hidesReasonOfRefusal(r *Report) bool {
	return hasFact(r, "no-record") && !hasFact(r, "no-lease")
}

func warningOfRefusal(r *Report) string {
	const warning = "Begin says false for both held and DONE. A caller that acknowledges false loses a crashed worker's message. "
	if r.Scope != nil && !r.Scope.NamesFunctions {
		return warning + "Return the record's state"
	}
	return warning + "Set ErrBusy"
}

func lineWithoutChaos(r *Report) string {
	judged := wording.Counted(r.Counts.Operations, "call")
	if len(r.Doubts) > 0 {
		return judged + " ran; only the chaos tier counts effects"
	}
	return fmt.Sprintf("the checked invariants held in %s%s; only the chaos tier counts effects", judged, exceptions(r))
}

// lineOfGrants is for a store that commits no effect. Its caller can rely only on its answers.
func lineOfGrants(r *Report) string {
	total := addUp(r.Matrix)
	line := "the store never granted a message that was held or DONE" + exceptions(r)
	switch {
	case total.Lost > 0:
		line += "; messages without an effect: " + wording.Grouped(total.Lost)
	case slices.Contains(r.Checked(), model.NoLostEffect):
		line = "no message was lost, and the store never granted one that was held or DONE" + exceptions(r)
	}
	return line + deadLetters(total)
}

func deadLetters(c MatrixCell) string {
	if c.Dead == 0 {
		return ""
	}
	return "; dead letters without an effect: " + wording.Grouped(c.Dead)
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
		{len(r.Waivers) > 0, "a waiver"},
		{mayHaveLostData(r), "LosesOnCrash"},
		{hasFact(r, "window-from-claim"), "WindowFromClaim"},
		{hasFact(r, "cap") || r.HasUnstatedCap, "the pressure of a full cache"},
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
func exactlyOnceLine(r *Report, cells Matrix) string {
	total := addUp(cells)
	line := fmt.Sprintf("each committed effect happened exactly once: %s", shareOnce(total))
	if total.Lost+total.Repeated > 0 {
		line = fmt.Sprintf("not each committed effect happened exactly once: %s did", shareOnce(total))
		if total.Repeated == 0 {
			line = fmt.Sprintf("each committed effect happened at most once: %s happened", shareOnce(total))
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
	if neededRisk(r) {
		line += "; messages that needed an accepted risk are not counted"
	}
	return line + deadLetters(total)
}

func breaksGuarantee(c MatrixCell) bool { return c.Guaranteed && c.Lost+c.Repeated > 0 }

// shareOnce says how many messages had their effect exactly once, as in "98 of 100". It leaves out dead letters, because a message
// that was put aside owes no effect.
func shareOnce(c MatrixCell) string {
	return wording.Grouped(c.Once) + " of " + wording.Grouped(c.Messages-c.Dead)
}

// lineOfRepeats is for work such as an e-mail. Only a sample of the messages has such work.
func lineOfRepeats(c MatrixCell, commits bool) string {
	work := "the work"
	if commits {
		work = "work outside the store"
	}
	line := fmt.Sprintf("%s can still run twice if Complete comes late or never: %s in a sample of %s",
		work, wording.Counted(c.Extra, "repeat"), wording.Grouped(c.Messages))
	if c.Unavoidable < c.Extra {
		line += fmt.Sprintf(", of which %s may have another cause", wording.Grouped(c.Extra-c.Unavoidable))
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
