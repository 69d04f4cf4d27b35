package page

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// part is a piece of a sentence. Quoted is a message id, and Call the number of a call that it links to.
type part struct {
	Text   string
	Quoted bool
	Call   int
	Prefix string // see [chapter.Prefix]
}

// sentence is a line below the headline.
type sentence struct {
	Label string
	Parts []part
}

// tagOf says in a word what the page is about.
func tagOf(r *checker.Report) string {
	switch {
	case r.Verdict != checker.Violated || len(r.Reasons) == 0:
		return strings.ToUpper(string(r.Verdict))
	case deliverylog.IsLog(r.History):
		return r.Reasons[0].Wrong
	}
	return string(r.Reasons[0].Invariant)
}

// nameOf names the store and the test. For a handler it also names the invariant, which the tag does not.
func nameOf(r *checker.Report) string {
	names := []string{readable(r.Store)}
	if r.Test != "" && r.Test != r.Store {
		names = append(names, readable(r.Test))
	}
	if deliverylog.IsLog(r.History) && len(r.Reasons) > 0 {
		names = append(names, string(r.Reasons[0].Invariant))
	}
	return strings.Join(names, " · ")
}

// headline says in one sentence what went wrong, or how much was tried.
func headline(r *checker.Report, t *timeline, f *failure) []part {
	switch {
	case r.Verdict == checker.Pass && r.OfHandler():
		outcome, _, _ := strings.Cut(r.Outcome(), ", ")
		if r.Completeness != "" {
			outcome += ". The pass is " + readable(string(r.Completeness))
		}
		return []part{{Text: capital(outcome) + "."}}
	case r.Verdict == checker.Pass && r.Completeness != "":
		return []part{{Text: fmt.Sprintf("Nothing broke in %s. The pass is %s.", count(r.Counts.Plans, "plan", "plans"), readable(string(r.Completeness)))}}
	case r.Verdict == checker.Pass:
		return []part{{Text: fmt.Sprintf("Nothing broke in %s.", count(r.Counts.Plans, "plan", "plans"))}}
	case r.Verdict == checker.Undecided:
		return []part{{Text: "The checker could not decide in time."}}
	case r.Verdict != checker.Violated || len(r.Reasons) == 0:
		return []part{{Text: "This run does not show enough."}}
	case deliverylog.IsLog(r.History):
		return []part{{Text: withoutFinding(r.Reasons[0].Sentence, f)}}
	}
	first := &r.Reasons[0]
	message, effects := "", 0
	for _, id := range []int{first.ShownBy, first.WrongOperation} { // a prune or a crash of the server concerns all messages
		if t == nil || id < 1 || id > len(t.Calls) || t.Calls[id-1].Message == 0 {
			continue
		}
		m := t.Calls[id-1].Message
		message, effects = t.Messages[m-1], t.effects[m]
	}
	before, after, _ := strings.Cut(title(first), "#")
	switch {
	case effects > 1 && first.Invariant == model.AtMostOneEffect:
		after = " had its effect " + times(effects)
	case effects > 1:
		after += ", and its effect happened " + times(effects)
	}
	if message == "" {
		return []part{{Text: before + "a message" + after + "."}}
	}
	return []part{{Text: before}, {Text: message, Quoted: true}, {Text: after + "."}}
}

// withoutFinding drops the watched rows from a sentence if the table below the headline has them.
func withoutFinding(sentence string, f *failure) string {
	if f == nil || len(f.Findings) == 0 {
		return sentence
	}
	rows := f.Findings[0]
	return strings.Replace(sentence, fmt.Sprintf(": %s: expected %s, found %s", rows.What, rows.Expected, rows.Found), "", 1)
}

func times(n int) string {
	if n == 2 {
		return "twice"
	}
	return strconv.Itoa(n) + " times"
}

// title says what a violation means for a message, which stands at the #.
func title(r *checker.Reason) string {
	completed := "change"
	if r.Symptom == checker.AcceptedCompletion {
		completed = "complete"
	}
	return cmp.Or(map[model.InvariantID]string{
		model.ExclusiveClaim:                   "# had two owners at the same time",
		model.NoEarlySteal:                     "A worker lost # while its lease still ran",
		model.TakeoverAfterExpiry:              "No worker could take over # when its lease had ended",
		model.AttemptsCountClaims:              "The store miscounted the attempts of #",
		model.DoneStaysDone:                    "# was done, but a worker could claim it again",
		model.StaleClaimRefused:                "A worker that had lost # could still " + completed + " it",
		model.StaleClaimRefusedAfterForgetting: "A worker with an old claim on # could still " + completed + " it",
		model.PruneOnlyOldDone:                 "Prune removed # too early",
		model.RememberedInWindow:               "The store forgot # too early",
		model.ForgottenAfterWindow:             "Prune did not remove #, which was old and done",
		model.KeysIndependent:                  "The store took # for another message",
		model.SurvivesRestart:                  "The server lost # when it crashed",
		model.TypedAnswers:                     "The store gave a wrong answer about #",
		model.EveryCallReturns:                 "A call for # did not return",
		model.AtMostOneEffect:                  "# had its effect more than once",
		model.NoLostEffect:                     "# is done, but its effect never happened",
		model.BalanceKept:                      "# had another effect than it should",
	}[r.Invariant], "The store broke a promise about #")
}

// why says why that is wrong.
func why(r *checker.Report) []sentence {
	var all []sentence
	if r.Verdict != checker.Violated {
		if r.Limit != "" {
			all = append(all, plain(visible(r.Limit)))
		}
		return append(all, plain(amounts(r)))
	}
	isLog := deliverylog.IsLog(r.History)
	for i := range r.Reasons {
		w := &r.Reasons[i]
		if i > 0 {
			all = append(all, sentence{Label: "Also wrong", Parts: linked(string(w.Invariant) + ": " + w.Sentence)})
			continue
		}
		if !isLog {
			all = append(append(all, sentence{Parts: linked(w.Sentence)}), labelled("Broken promise", w.Statement+".")...)
		}
		all = append(all, labelled("The log shows", w.Shows)...)
	}
	return all
}

// remedy says what mends a violation.
func remedy(r *checker.Report) []sentence {
	if r.Verdict != checker.Violated || len(r.Reasons) == 0 {
		return nil
	}
	reason := r.Reasons[0]
	label := "Look at"
	if reason.SourceIsGeneral {
		label = "Start at"
	}
	return slices.Concat(fix(reason.Advice, reason.AdviceIsGeneral), labelled(label, reason.Source), labelled("Called from", reason.Caller))
}

func fix(text string, isGeneral bool) []sentence {
	if isGeneral {
		return []sentence{plain(text)}
	}
	return labelled("How to fix it", text)
}

func plain(text string) sentence { return sentence{Parts: []part{{Text: text}}} }

// labelled returns a sentence, or none for an empty text.
func labelled(label, text string) []sentence {
	if text == "" {
		return nil
	}
	return []sentence{{Label: label, Parts: []part{{Text: text}}}}
}

func capital(text string) string { return strings.ToUpper(text[:1]) + text[1:] }

// linked makes links of the numbers of calls, such as #3.
func linked(text string) []part {
	var parts []part
	from := 0
	for _, at := range regexp.MustCompile(`#\d+\b`).FindAllStringIndex(text, -1) {
		call, _ := strconv.Atoi(text[at[0]+1 : at[1]])
		parts = append(parts, part{Text: text[from:at[0]]}, part{Text: text[at[0]:at[1]], Call: call})
		from = at[1]
	}
	return append(parts, part{Text: text[from:]})
}
