package tell

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/effectonce/effectonce/checker/internal/wording"
	"github.com/effectonce/effectonce/model"
)

// Operations is what the table of a store's failure shows. Most fields are those of checker.Reason.
type Operations struct {
	Operations     []int
	WrongOperation int
	Wrong          string
	ShownBy        int
	Fields         []string
	Sentence       string
	// Statements has a text for the row of an operation, by its number. It is nil if the statements have a list of their own.
	Statements map[int]string
}

// Write writes one line for each operation, with an arrow at the wrong one. A fault stands above the first call that it hit.
func (r *Operations) Write(b *strings.Builder, h *model.History) {
	shown := r.shown(h)
	b.WriteByte('\n')
	var faults []int
	for i, row := range r.rows(h, shown) {
		for _, id := range []int{shown[i].Fault, shown[i].Unreachable} {
			if id > 0 && !slices.Contains(faults, id) {
				faults = append(faults, id)
				b.WriteString(faultLine(&h.Faults[id-1]))
			}
		}
		b.WriteString(strings.TrimRight(row, " \n") + "\n")
	}
	if found := r.effects(h, shown); found != "" {
		fmt.Fprintf(b, "   effects found: %s\n", found)
	}
}

var namedOperation = regexp.MustCompile(`[ (]#(\d+)`)

// shown returns the listed operations, and each one that the sentence or another row names.
func (r *Operations) shown(h *model.History) (shown []*model.Operation) {
	ids := slices.Clone(r.Operations)
	for _, named := range namedOperation.FindAllStringSubmatch(r.Sentence, -1) {
		id, _ := strconv.Atoi(named[1]) // too many digits give a number that no operation has
		ids = append(ids, id)
	}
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

// rows returns a line for each operation, in aligned columns.
func (r *Operations) rows(h *model.History, shown []*model.Operation) []string {
	t := r.newTable(h, shown)
	var table strings.Builder
	columns := tabwriter.NewWriter(&table, 0, 0, 2, ' ', 0)
	for i, o := range shown {
		worker := fmt.Sprintf("w%d", o.Worker)
		if o.Kind == model.ServerCrash {
			worker = ""
		}
		when := strings.TrimPrefix(t.time(o)+overlaps(o, shown[i+1:]), ", ")
		cells := []string{fmt.Sprintf("   #%d", o.ID), worker, t.call(o), t.answer(o), when}
		if r.Statements != nil {
			cells = append(cells, r.Statements[o.ID])
		}
		switch o.ID {
		case r.WrongOperation:
			cells = append(cells, "<- "+r.Wrong)
		case r.ShownBy:
			cells = append(cells, "<- shows it")
		}
		fmt.Fprintln(columns, strings.Join(cells, "\t"))
	}
	columns.Flush()
	return slices.Collect(strings.Lines(table.String()))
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

// operationTable says which fields the listed operations need.
type operationTable struct {
	h        *model.History
	contract model.Contract // with its defaults
	keys     bool           // there are several
	results  bool           // what each completion stored, because an answer has the wrong result
	tokens   bool
	reasons  bool // of releases and burials
}

func (r *Operations) newTable(h *model.History, shown []*model.Operation) *operationTable {
	c := h.Contract.WithDefaults()
	// A store that is plugged in by its functions returns no record. The kit makes its tokens up, and passes it no reason.
	hasRecords := !c.NoTimes || !c.NoAttempts
	return &operationTable{
		h:        h,
		contract: c,
		keys:     severalKeys(shown),
		results:  slices.Contains(r.Fields, "result"),
		tokens:   hasRecords || strings.Contains(r.Wrong, "token"),
		reasons:  hasRecords,
	}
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

// overlaps names the later calls that began while this one could still take effect.
func overlaps(o *model.Operation, later []*model.Operation) string {
	end := cmp.Or(o.End(), math.MaxInt64) // an operation without an end may take effect at any time
	count := 0
	for count < len(later) && later[count].Call <= end {
		count++
	}
	if count == 0 {
		return ""
	}
	verb := "overlaps"
	if !o.Known() {
		verb = "still open at"
	}
	first, last := later[0].ID, later[count-1].ID
	switch count {
	case 1:
		return fmt.Sprintf(", %s #%d", verb, first)
	case 2:
		return fmt.Sprintf(", %s #%d and #%d", verb, first, last)
	}
	return fmt.Sprintf(", %s #%d to #%d", verb, first, last)
}

func faultLine(f *model.Fault) string {
	workers := "every worker"
	if f.Worker > 0 {
		workers = fmt.Sprintf("w%d", f.Worker)
	}
	text := wording.Plain(wording.Quote(f.Name)) + ", " + workers
	if f.Detail != "" {
		text += ": " + wording.Short(wording.Escaped(f.Detail))
	}
	return fmt.Sprintf("       fault %d: %s\n", f.ID, text)
}

const (
	longestUsualResult = 1 << 10
	shownOfResult      = 16 // bytes of each end of a long one
)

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
	if o.Lease != 0 && !t.contract.ClaimIsMark && !t.contract.NoLease {
		fmt.Fprintf(&b, " lease=%v", o.Lease)
	}
	if o.Kind == model.Prune {
		fmt.Fprintf(&b, " before=%v", t.offset(o.Before))
	}
	if o.Kind == model.Release && !t.contract.ReleasesAtOnce {
		fmt.Fprintf(&b, " visible-at=%v", t.offset(o.VisibleAt))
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
	if t.reasons && (o.Kind == model.Release || o.Kind == model.Bury) {
		b.WriteString(" reason=" + wording.Plain(wording.Quote(o.Reason)))
	}
	if o.Payload > 1 {
		b.WriteString(" payload=other")
	}
	isUnusual := o.Result == "" || len(o.Result) > longestUsualResult // such a result may be why the plan fails
	isWorthShowing := o.HasResult && (t.results || isUnusual)
	if o.Kind == model.CompleteResult || isWorthShowing {
		b.WriteString(" result=" + wording.Plain(wording.Quote(wording.ShortTo(o.Result, shownOfResult))))
	}
	return b.String()
}

func (t *operationTable) answer(o *model.Operation) string {
	told := *o
	told.FoundRecord = false // a note for the judge
	told.Answer.Result = wording.ShortTo(o.Answer.Result, shownOfResult)
	if o.Answer.Refusal == model.Failed && o.Answer.Error != "" {
		told.Answer.Refusal = model.NoError // the error says that
	}
	if !t.tokens {
		told.Answer.Token = ""
	}
	told.Answer.LeaseUntil = t.rounded(o.Answer.LeaseUntil)
	told.Answer.UpdatedAt = t.rounded(o.Answer.UpdatedAt)
	return wording.Answered(t.h, &told)
}

// time returns when the operation happened, by the clock that decides about leases. It adds the end of a call that took long.
func (t *operationTable) time(o *model.Operation) string {
	called := cmp.Or(o.CalledAt, o.Now)
	if called == model.NoInstant {
		return ""
	}
	text := "at " + t.offset(called).String()
	tookLong := o.ReturnedAt != model.NoInstant && o.ReturnedAt.Sub(called) > model.DefaultClockError
	if tookLong && t.offset(o.ReturnedAt) != t.offset(called) {
		text += "…" + t.offset(o.ReturnedAt).String()
	}
	return text
}

func (t *operationTable) offset(i model.Instant) time.Duration { return t.h.Offset(t.rounded(i)) }

// rounded drops the digits that are chance on the server's clock. On the caller's clock the plan has chosen each instant, and
// one nanosecond can be the point of it.
func (t *operationTable) rounded(i model.Instant) model.Instant {
	offset := t.h.Offset(i)
	isNearEpoch := t.h.Epoch.Add(offset) == i
	if t.contract.Clock != model.ServerClock || i == model.NoInstant || !isNearEpoch {
		return i
	}
	if offset.Abs() < 10*time.Second {
		return t.h.Epoch.Add(offset.Round(time.Millisecond))
	}
	return t.h.Epoch.Add(offset.Round(100 * time.Millisecond))
}
