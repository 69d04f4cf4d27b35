package tell

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// StoreViolation is what the story of a store needs to know of a violation. The fields are those of checker.Reason.
type StoreViolation struct {
	Invariant               model.InvariantID
	Operations              []int
	WrongOperation, ShownBy int
	Wrong, Sentence, Source string
	Fields, Drawn           []string
	Statements              []StoreStatement
}

// StoreStatement is a request of a call. It is checker.Statement.
type StoreStatement struct {
	Operation, Worker int
	Text, Source      string
	IsEvidence        bool
}

// storeStory turns the calls of a violation into rows.
type storeStory struct {
	*StoreViolation
	words callWords
	calls []*history.Operation // that it shows, in the order in which they began

	rows   []row
	begun  []*history.Operation
	faults []int                // that a row has named
	open   []*history.Operation // the claims that were granted, and whose lease has not ended yet

	speller *speller
}

// DrawCalls returns the steps of a store's violation as a picture, with one column for each worker. It also returns the violation's
// sentence without what the picture says, and with the picture's names for the calls.
func DrawCalls(h *history.History, v *StoreViolation) (picture, sentence string) {
	s := &storeStory{StoreViolation: v, calls: v.shown(h)}
	var texts []string
	for _, statement := range v.Statements {
		texts = append(texts, statement.Text)
	}
	s.speller = newSpeller(texts)
	s.words = newCallWords(h, s.calls, v.Fields)
	s.addCalls()
	var b strings.Builder
	drawRows(&b, s.rows, "worker")
	if slices.ContainsFunc(s.shownStatements(), func(w StoreStatement) bool { return w.IsEvidence }) {
		drawRemark(&b, "("+legendOfEvidence+")")
	}
	if found := s.effects(); found != "" {
		drawRemark(&b, "in the end: "+found)
	}
	return b.String(), s.words.withMethodNames(v.beyondArrows())
}

// beyondArrows returns what the sentence adds to the two arrows.
func (v *StoreViolation) beyondArrows() string {
	sentence := v.Sentence
	for _, part := range v.Drawn {
		sentence = strings.Replace(sentence, part, "", 1)
	}
	return sentence
}

// shown returns the listed operations, and each one that another row names.
func (v *StoreViolation) shown(h *history.History) (shown []*history.Operation) {
	ids := slices.Clone(v.Operations)
	ids = slices.DeleteFunc(ids, func(id int) bool { return id < 1 || id > len(h.Operations) })
	for _, id := range ids {
		if claim := h.Operations[id-1].Claim; claim > 0 {
			ids = append(ids, claim)
		}
	}
	slices.Sort(ids)
	for _, id := range slices.Compact(ids) {
		shown = append(shown, &h.Operations[id-1])
	}
	return shown
}

// addCalls adds the statements in the server's order, and each answer after the last statement of its call.
func (s *storeStory) addCalls() {
	waiting := s.shownStatements()
	unanswered := slices.Clone(s.calls)
	for len(unanswered) > 0 {
		next := slices.IndexFunc(unanswered, func(o *history.Operation) bool {
			hasStatement := slices.ContainsFunc(waiting, func(w StoreStatement) bool { return w.Operation == o.ID })
			return !hasStatement && (len(waiting) == 0 || o.ID < waiting[0].Operation || slices.Contains(s.begun, o))
		})
		if next >= 0 {
			s.addAnswer(unanswered[next])
			unanswered = slices.Delete(unanswered, next, next+1)
			continue
		}
		s.addStatement(waiting[0])
		waiting = waiting[1:]
	}
}

// plainBegin matches the start of a transaction without options. Its other statements name it.
var plainBegin = regexp.MustCompile(`(?i)tx\d+: (begin|start transaction) → (BEGIN|OK)`)

// fewStatements fit on a screen with the rest of their finding.
const fewStatements = 4

// shownStatements leaves out those of the other calls if there are many, one call is to blame, and no requests were interleaved.
func (s *storeStory) shownStatements() []StoreStatement {
	all := slices.DeleteFunc(slices.Clone(s.Statements), func(w StoreStatement) bool {
		o := s.call(w.Operation)
		return o == nil || o.Fault == 0 && plainBegin.MatchString(w.Text)
	})
	isInOrder := slices.IsSortedFunc(all, func(a, b StoreStatement) int { return cmp.Compare(a.Operation, b.Operation) })
	if len(all) <= fewStatements || s.Source == "" || !isInOrder {
		return all
	}
	return slices.DeleteFunc(all, func(w StoreStatement) bool {
		isOfBlamedCall := slices.ContainsFunc(s.Statements, func(other StoreStatement) bool {
			return other.Operation == w.Operation && (other.IsEvidence || other.Source == s.Source)
		})
		return !isOfBlamedCall && s.call(w.Operation).Fault == 0
	})
}

// call returns nil for a call that the story leaves out.
func (s *storeStory) call(id int) *history.Operation {
	at := slices.IndexFunc(s.calls, func(o *history.Operation) bool { return o.ID == id })
	if at < 0 {
		return nil
	}
	return s.calls[at]
}

func (s *storeStory) addStatement(w StoreStatement) {
	o := s.call(w.Operation)
	text := s.words.name(o) + ": " + wording.Printable(s.speller.spell(w.Text, fmt.Sprint("in #", o.ID)))
	if writesKitsEffect(w.Text) && fileOf(w.Source) != fileOf(s.Source) {
		w.Source = "" // the test's file would only widen each row
	}
	s.add(o, row{source: w.Source, text: text, isEvidence: w.IsEvidence, mustBeShown: w.IsEvidence})
}

func (s *storeStory) addAnswer(o *history.Operation) {
	r := row{text: s.words.call(o) + overlaps(o, s.calls[slices.Index(s.calls, o)+1:]), mustBeShown: true}
	switch o.ID {
	case s.WrongOperation:
		r.text += " " + unbroken(" <- ") + wording.Printable(s.Wrong)
		r.isEvidence = true
	case s.ShownBy:
		r.text += " " + unbroken(" <- the damage shows here")
	}
	s.add(o, r)
	if o.Granted() {
		s.open = append(s.open, o)
	}
}

// add adds a row of a call. Before the call's first row comes all that has happened since the call before.
func (s *storeStory) add(o *history.Operation, r row) {
	r.worker = o.Worker
	if slices.Contains(s.begun, o) {
		s.rows = append(s.rows, r)
		return
	}
	s.rows = append(s.rows, s.crashesBefore(o)...)
	rows := slices.Concat(s.leasesEndedBefore(o), s.faultsOf(o), []row{r})
	rows[0].at = s.words.time(o)
	s.rows = append(s.rows, rows...)
	s.begun = append(s.begun, o)
}

// crashesBefore tells of the claims that hold a call up, and that their workers never use. The history has no other sign of a crash
// between two calls.
func (s *storeStory) crashesBefore(o *history.Operation) (rows []row) {
	for _, claim := range s.open {
		isOver := o.Blocked || s.hasLeaseEnded(claim, o)
		isUsed := slices.ContainsFunc(s.words.h.Operations, func(later history.Operation) bool { return usesClaim(&later, claim) })
		if isOver && !isUsed && claim.Fault == 0 && !claim.Unseen {
			rows = append(rows, row{worker: claim.Worker, text: "never finishes the message, as after a crash"})
		}
	}
	return rows
}

func (s *storeStory) leasesEndedBefore(o *history.Operation) (rows []row) {
	s.open = slices.DeleteFunc(s.open, func(claim *history.Operation) bool {
		hasEnded := s.hasLeaseEnded(claim, o)
		if hasEnded {
			rows = append(rows, row{worker: claim.Worker, text: fmt.Sprintf("its lease from #%d has ended", claim.ID)})
		}
		return hasEnded
	})
	return rows
}

// hasLeaseEnded reports whether a claim was still in use when its lease ended, and a call began after that.
func (s *storeStory) hasLeaseEnded(claim, o *history.Operation) bool {
	c := s.words.contract
	if c.NoLease || c.ClaimIsMark || claim.Lease == 0 || s.Invariant == model.NoEarlySteal {
		return false // the contract may let a lease last a little longer, so NoEarlySteal knows better
	}
	holder := claim
	for _, earlier := range s.begun {
		switch {
		case earlier.Key == claim.Key && s.words.method(earlier.Kind) == "Complete" && earlier.Answer.Outcome == model.OK:
			return false
		case !usesClaim(earlier, claim):
		case earlier.Kind == model.Extend:
			holder = earlier
		case earlier.Answer.Outcome == model.OK:
			return false
		}
	}
	granted, called := cmp.Or(holder.ReturnedAt, holder.Now), cmp.Or(o.CalledAt, o.Now)
	return granted != model.NoInstant && called != model.NoInstant && called.Sub(granted) >= holder.Lease
}

func usesClaim(o, claim *history.Operation) bool {
	if o.Kind == model.Complete {
		return o.Key == claim.Key && o.Worker == claim.Worker && o.ID > claim.ID
	}
	return o.Claim == claim.ID
}

// faultsOf names a fault before the first call that it has hit.
func (s *storeStory) faultsOf(o *history.Operation) (rows []row) {
	for _, id := range []int{o.Fault, o.Unreachable} {
		if id > 0 && !slices.Contains(s.faults, id) {
			s.faults = append(s.faults, id)
			f := s.words.h.Faults[id-1]
			if detail, isTimeout := strings.CutSuffix(f.Detail, history.AsTimeout); isTimeout {
				f.Detail = detail
				f.Name = nameOfTimeout(f.Name)
			}
			if f.Request > 0 && s.Statements != nil {
				f.Detail = "" // the statements show which request it has hit
			}
			rows = append(rows, row{worker: f.Worker, text: faultInWords(&f), mustBeShown: true})
		}
	}
	return rows
}

func nameOfTimeout(fault string) string {
	if fault == history.ContextCancelled {
		return "deadline-passed"
	}
	return "request-timed-out"
}

// effects lists the effects in the ledger that belong to the shown calls.
func (s *storeStory) effects() string {
	h := s.words.h
	if h.LedgerRead == 0 || !slices.ContainsFunc(s.calls, func(o *history.Operation) bool { return o.Effect.ID != "" }) {
		return ""
	}
	var found []string
	for i := range h.Effects {
		id, key := h.Effects[i].Effect.ID, h.Effects[i].Key
		if by := slices.IndexFunc(s.calls, func(o *history.Operation) bool { return o.Effect.ID == id }); by >= 0 {
			found = append(found, fmt.Sprintf("an effect of #%d", s.calls[by].ID))
			continue
		}
		ofKey := slices.ContainsFunc(s.calls, func(o *history.Operation) bool { return o.Kind.Keyed() && o.Key == key })
		if ofKey && !slices.ContainsFunc(h.Operations, func(o history.Operation) bool { return o.Effect.ID == id }) {
			found = append(found, "an effect with the ID "+plain(id)+", which no call has used")
		}
	}
	if found == nil {
		return "no effect"
	}
	return strings.Join(found, ", and ")
}
