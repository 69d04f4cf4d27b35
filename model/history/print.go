package history

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
)

const historyHeader = "effectonce history 1"

// Print writes the history as text: some header lines, one line for each operation, and an end line with their
// number, so that a truncated file is noticed. Equal histories print alike.
func (h *History) Print() string {
	p := printer{h: h}
	p.head()
	for _, f := range h.Faults {
		fmt.Fprintf(&p, "fault %d %s worker=%d from=%d to=%d", f.ID, quote(f.Name), f.Worker, f.From, f.To)
		p.field(f.Request != 0, "request", strconv.Itoa(f.Request))
		p.field(f.Detail != "", "detail", quote(f.Detail))
		p.WriteByte('\n')
	}
	for _, m := range h.Situations {
		p.line("situation %s %d", quote(m.Name), m.Count)
	}
	for i := range h.Operations {
		p.operation(&h.Operations[i])
	}
	if h.LedgerRead != 0 {
		p.line("ledger read=%d", h.LedgerRead)
	}
	for _, e := range h.Effects {
		p.line("effect %s %s id=%s account=%s amount=%d", quote(e.Key.Consumer), quote(e.Key.ID),
			quote(e.Effect.ID), quote(e.Effect.Account), e.Effect.Amount)
	}
	p.line("end %d", len(h.Operations))
	return p.String()
}

// PrintOperation returns one operation as its line in the history, without the newline.
func (h *History) PrintOperation(o *Operation) string {
	p := printer{h: h}
	p.operation(o)
	return strings.TrimSuffix(p.String(), "\n")
}

// PrintAnswer returns the answer of an operation, as its line has it after the arrow.
func (h *History) PrintAnswer(o *Operation) string {
	p := printer{h: h}
	p.answer(shapes[o.Kind], o)
	return strings.TrimPrefix(p.String(), " ")
}

type printer struct {
	strings.Builder
	h *History
}

func (p *printer) line(format string, args ...any) {
	fmt.Fprintf(p, format, args...)
	p.WriteByte('\n')
}

// quote returns s quoted in ASCII, so that no message id can break a line.
func quote(s string) string { return strconv.QuoteToASCII(s) }

func (p *printer) head() {
	h := p.h
	p.line(historyHeader)
	p.line("store %s", quote(h.Store))
	p.line("scenario %s", quote(h.Scenario))
	p.line("seed %d", h.Seed)
	p.line("epoch %s", h.Epoch.Time().Format(time.RFC3339Nano))
	p.line("contract%s", printContractFields(h.Contract))
	for _, w := range h.Contract.Waivers {
		until := "never"
		if !w.Until.IsZero() {
			until = w.Until.UTC().Format(time.RFC3339Nano)
		}
		p.line("waiver %s until=%s reason=%s", w.Invariant, until, quote(w.Reason))
	}
	for _, a := range h.Contract.Accepted {
		p.line("accept %s reason=%s", a.Risk, quote(a.Reason))
	}
	for _, c := range h.Harmless {
		p.line("harmless %s finds=%s", c.Kind, c.Finds)
	}
	p.WriteString("capabilities")
	for _, c := range h.Capabilities {
		p.WriteString(" " + string(c))
	}
	p.WriteByte('\n')
	for i, zone := range h.Zones {
		p.line("zone w%d %d", i+1, zone)
	}
}

// PrintInstant returns an instant as an offset from the epoch.
func (h *History) PrintInstant(i model.Instant) string {
	if i == model.NoInstant {
		return "none"
	}
	if d := h.Offset(i); h.Epoch+model.Instant(d) == i {
		return d.String()
	}
	return "@" + i.Time().Format(time.RFC3339Nano) // too far from the epoch for a time.Duration
}

func (p *printer) field(wanted bool, name, value string) {
	if wanted {
		p.WriteString(" " + name + "=" + value)
	}
}

func (p *printer) operation(o *Operation) {
	sh := shapes[o.Kind]
	fmt.Fprintf(p, "op %d w%d/%d %s", o.ID, o.Worker, o.Handle, o.Kind)
	if o.Kind.Keyed() {
		fmt.Fprintf(p, " %s %s", quote(o.Key.Consumer), quote(o.Key.ID))
	}
	p.field(sh.Delivery, "delivery", strconv.Itoa(o.Delivery))
	p.field(sh.Nonce, "nonce", quote(o.Nonce))
	p.field(sh.Claim, "claim", "#"+strconv.Itoa(o.Claim))
	p.field(sh.Now, "now", p.h.PrintInstant(o.Now))
	p.field(sh.Lease, "lease", o.Lease.String())
	p.field(sh.Before, "before", p.h.PrintInstant(o.Before))
	p.field(sh.VisibleAt, "visible-at", p.h.PrintInstant(o.VisibleAt))
	p.field(sh.Reason, "reason", quote(o.Reason))
	p.field(sh.Result || o.HasResult, "result", quote(o.Result))
	p.field(o.Payload != 0, "payload", strconv.Itoa(o.Payload))
	p.field(o.Others != 0, "others", strconv.Itoa(o.Others))
	p.field(sh.Guard, "guard", quote(string(o.Guard)))
	if sh.Effect || o.Kind == model.Complete && o.Effect.ID != "" {
		p.field(true, "effect", quote(o.Effect.ID))
		p.field(true, "account", quote(o.Effect.Account))
		p.field(true, "amount", strconv.FormatInt(o.Effect.Amount, 10))
	}
	p.field(true, "call", strconv.FormatInt(o.Call, 10))
	p.field(o.Return != 0, "return", strconv.FormatInt(o.Return, 10))
	p.field(o.Closed != 0, "closed", strconv.FormatInt(o.Closed, 10))
	p.field(o.CalledAt != model.NoInstant, "called-at", p.h.PrintInstant(o.CalledAt))
	p.field(o.ReturnedAt != model.NoInstant, "returned-at", p.h.PrintInstant(o.ReturnedAt))
	p.WriteString(" ->")
	p.answer(sh, o)
	p.WriteByte('\n')
}

func (p *printer) answer(sh Shape, o *Operation) {
	a := &o.Answer
	if o.Return == 0 {
		p.WriteString(" pending")
	} else {
		p.WriteString(" " + a.Outcome.String())
	}
	if a.Outcome == model.OK {
		if sh.Yes != "" {
			word := sh.No
			if a.Yes {
				word = sh.Yes
			}
			p.WriteString(" " + word)
		}
		if sh.Delivered {
			p.WriteString(" " + a.DeliveryResult.String())
		}
		p.field(sh.Count, "count", strconv.Itoa(a.Count))
		if sh.Record {
			p.record(a)
		}
	}
	p.field(a.Refusal != NoError, "refusal", string(a.Refusal))
	p.field(a.Error != "", "error", quote(a.Error))
	p.flag(o.Unseen, UnseenAnswer)
	p.flag(o.Applied, "applied")
	p.flag(o.Blocked, "blocked")
	p.flag(o.FoundRecord, "found-record")
	p.flag(o.Hung, "hung")
	p.flag(o.EffectFailed, "effect-failed")
	p.field(o.Fault != 0, "fault", strconv.Itoa(o.Fault))
	p.field(o.Unreachable != 0, "unreachable", strconv.Itoa(o.Unreachable))
}

func (p *printer) flag(set bool, name string) {
	if set {
		p.WriteString(" " + name)
	}
}

func (p *printer) record(a *Answer) {
	p.field(a.State != model.Absent, "state", quote(string(a.State)))
	p.field(a.Attempts != 0, "attempts", strconv.Itoa(a.Attempts))
	p.field(a.LeaseUntil != model.NoInstant, "lease-until", p.h.PrintInstant(a.LeaseUntil))
	p.field(a.UpdatedAt != model.NoInstant, "updated-at", p.h.PrintInstant(a.UpdatedAt))
	p.field(a.Token != "", "token", quote(a.Token))
	p.field(a.Reason != "", "reason", quote(a.Reason))
	p.field(a.HasResult, "result", quote(a.Result))
}

func printContractFields(c model.Contract) string {
	var b strings.Builder
	for _, f := range FactsOf(c) {
		b.WriteString(" " + f)
	}
	return b.String()
}
