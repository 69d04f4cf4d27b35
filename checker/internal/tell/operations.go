package tell

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/effectonce/effectonce/checker/internal/wording"
	"github.com/effectonce/effectonce/model"
)

// Operations is what the table of a store's failure shows. The fields are those of checker.Reason.
type Operations struct {
	Operations     []int
	WrongOperation int
	Wrong          string
	ShownBy        int
	Fields         []string
}

// Write writes one line for each operation, with an arrow at the wrong one.
func (r *Operations) Write(b *strings.Builder, h *model.History) {
	var shown []*model.Operation
	for _, id := range r.Operations {
		if id >= 1 && id <= len(h.Operations) {
			shown = append(shown, &h.Operations[id-1])
		}
	}
	t := operationTable{h: h, keys: severalKeys(shown), moments: anyOverlap(shown), results: slices.Contains(r.Fields, "result")}
	b.WriteByte('\n')
	var table strings.Builder
	lines := tabwriter.NewWriter(&table, 0, 0, 2, ' ', 0)
	faults := map[int]bool{}
	for _, o := range shown {
		for _, id := range []int{o.Fault, o.Unreachable} {
			if id > 0 && !faults[id] {
				faults[id] = true
				fmt.Fprint(lines, t.fault(&h.Faults[id-1]))
			}
		}
		arrow := ""
		switch o.ID {
		case r.WrongOperation:
			arrow = "\t<- " + r.Wrong
		case r.ShownBy:
			arrow = "\t<- shows it"
		}
		worker := fmt.Sprintf("w%d", o.Worker)
		if o.Kind == model.ServerCrash {
			worker = ""
		}
		fmt.Fprintf(lines, "   #%d\t%s\t%s\t%s\t%s%s\n", o.ID, worker, t.call(o), Answered(h, o), t.time(o), arrow)
	}
	lines.Flush()
	for line := range strings.Lines(table.String()) {
		b.WriteString(strings.TrimRight(line, " \n") + "\n")
	}
	if found := r.effects(h, shown); found != "" {
		fmt.Fprintf(b, "   effects found: %s\n", found)
	}
	if t.moments {
		b.WriteString("   [a b]: called at moment a and returned at moment b; open until c: it could take effect until moment c\n")
	}
}

// effects lists the effects in the ledger that belong to the shown operations, with the calls that wrote them.
func (r *Operations) effects(h *model.History, shown []*model.Operation) string {
	if h.LedgerRead == 0 || !slices.ContainsFunc(shown, func(o *model.Operation) bool { return o.Effect.ID != "" }) {
		return ""
	}
	var found []string
	for i := range h.Effects {
		id, key := h.Effects[i].Effect.ID, h.Effects[i].Key
		if by := slices.IndexFunc(shown, func(o *model.Operation) bool { return o.Effect.ID == id }); by >= 0 {
			found = append(found, fmt.Sprintf("%s (#%d)", wording.Plain(wording.Quote(id)), shown[by].ID))
			continue
		}
		ofKey := slices.ContainsFunc(shown, func(o *model.Operation) bool { return o.Kind.Keyed() && o.Key == key })
		if ofKey && !slices.ContainsFunc(h.Operations, func(o model.Operation) bool { return o.Effect.ID == id }) {
			found = append(found, wording.Plain(wording.Quote(id))+" (no call used this ID)")
		}
	}
	if found == nil {
		return "none"
	}
	return strings.Join(found, ", ")
}

// operationTable says which columns the listed operations need.
type operationTable struct {
	h       *model.History
	keys    bool // show keys, because there are several
	moments bool // show the moments of call and return, because operations overlap
	results bool // show what each completion stored, because an answer has the wrong result
}

func severalKeys(shown []*model.Operation) bool {
	first := model.Key{}
	return slices.ContainsFunc(shown, func(o *model.Operation) bool {
		if first == (model.Key{}) {
			first = o.Key
		}
		return o.Kind.Keyed() && o.Key != first
	})
}

func anyOverlap(shown []*model.Operation) bool {
	last := int64(0)
	for _, o := range shown {
		if o.Call <= last {
			return true
		}
		event := model.Event{Operation: o}
		last = max(last, cmp.Or(event.End(), math.MaxInt64)) // an operation without an end may take effect at any time
	}
	return false
}

func (t *operationTable) fault(f *model.Fault) string {
	workers, until := "every worker", "on"
	if f.Worker > 0 {
		workers = fmt.Sprintf("w%d", f.Worker)
	}
	if f.To != 0 {
		until = fmt.Sprintf("to %d", f.To)
	}
	text := wording.Plain(wording.Quote(f.Name)) + ", " + workers
	if f.Detail != "" {
		text += ": " + wording.Short(wording.Escaped(f.Detail))
	}
	return fmt.Sprintf("   \t\tfault %d: %s\t\tfrom moment %d %s\n", f.ID, text, f.From, until)
}

func (t *operationTable) call(o *model.Operation) string {
	var b strings.Builder
	b.WriteString(string(o.Kind))
	if t.keys && o.Kind.Keyed() {
		b.WriteString(" " + wording.ShortKey(o.Key))
	}
	if o.Nonce != "" {
		b.WriteString(" nonce=" + wording.Plain(wording.Quote(o.Nonce)))
	}
	if o.Claim > 0 {
		fmt.Fprintf(&b, " claim=#%d", o.Claim)
	}
	if o.Lease != 0 && !t.h.Contract.ClaimIsMark {
		fmt.Fprintf(&b, " lease=%v", o.Lease)
	}
	if o.Kind == model.Prune {
		fmt.Fprintf(&b, " before=%v", t.h.Offset(o.Before))
	}
	if o.Kind == model.Release {
		fmt.Fprintf(&b, " visible-at=%v", t.h.Offset(o.VisibleAt))
	}
	if o.Guard != "" {
		b.WriteString(" guard=" + wording.Plain(wording.Quote(string(o.Guard))))
	}
	if o.Effect.ID != "" {
		b.WriteString(" effect=" + wording.Plain(wording.Quote(o.Effect.ID)))
	}
	if o.Effect.ID != "" && o.Effect.Amount <= 0 { // some stores take it for no effect
		fmt.Fprintf(&b, " amount=%d", o.Effect.Amount)
	}
	if o.Kind == model.Release || o.Kind == model.Bury {
		b.WriteString(" reason=" + wording.Plain(wording.Quote(o.Reason)))
	}
	if o.Payload > 1 {
		b.WriteString(" payload=other")
	}
	if o.Kind == model.CompleteResult || o.HasResult && t.results {
		b.WriteString(" result=" + wording.Plain(wording.Quote(o.Result)))
	}
	return b.String()
}

// time returns when the operation happened, by the clock that decides about leases. If operations overlap, it adds the
// moments of call and return.
func (t *operationTable) time(o *model.Operation) string {
	var parts []string
	switch {
	case o.CalledAt != model.NoInstant && o.ReturnedAt != model.NoInstant:
		parts = append(parts, fmt.Sprintf("[%v %v]", t.h.Offset(o.CalledAt), t.h.Offset(o.ReturnedAt)))
	case o.CalledAt != model.NoInstant:
		parts = append(parts, fmt.Sprintf("[%v -]", t.h.Offset(o.CalledAt)))
	case o.Now != model.NoInstant:
		parts = append(parts, "at "+t.h.Offset(o.Now).String())
	}
	if t.moments {
		returned, until := "-", ""
		if o.Return != 0 {
			returned = strconv.FormatInt(o.Return, 10)
		}
		switch {
		case o.Known():
		case o.Closed != 0:
			until = fmt.Sprintf(", open until %d", o.Closed)
		default:
			until = ", still open"
		}
		parts = append(parts, fmt.Sprintf("[%d %s]%s", o.Call, returned, until))
	}
	return strings.Join(parts, " ")
}

// Answered returns the answer as the history prints it, without the parts that need not be said.
func Answered(h *model.History, o *model.Operation) string {
	answer := h.PrintAnswer(o)
	if o.Kind != model.Complete && (!o.Kind.Fenced() || o.Kind == model.Extend) { // the rest of the answer says more than ok
		answer = strings.TrimPrefix(answer, "ok ")
	}
	return wording.Plain(strings.Replace(answer, ` state="PROCESSING"`, "", 1))
}
