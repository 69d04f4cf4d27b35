package history

import (
	"fmt"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/internal/lineparser"
)

func (p *parser) operation() error {
	var o Operation
	if err := p.Word(lineparser.Integer(&o.ID)); err != nil {
		return err
	}
	worker, err := p.Next()
	if err != nil {
		return err
	}
	number, handle, _ := strings.Cut(worker, "/")
	if lineparser.Numbered("w", &o.Worker, lineparser.MaxWorker)(number) != nil || lineparser.Integer(&o.Handle)(handle) != nil {
		return fmt.Errorf("%q is not a worker up to w%d and its handle, such as w1/1", worker, lineparser.MaxWorker)
	}
	kind, err := p.Next()
	if err != nil {
		return err
	}
	o.Kind = model.Kind(kind)
	sh, known := shapes[o.Kind]
	if !known {
		return fmt.Errorf("unknown kind %q", kind)
	}
	if o.Kind.Keyed() {
		if err := p.Word(lineparser.Quoted(&o.Key.Consumer), lineparser.Quoted(&o.Key.ID)); err != nil {
			return err
		}
	}
	if err := p.invocation(sh, &o); err != nil {
		return err
	}
	if err := p.response(sh, &o); err != nil {
		return err
	}
	p.h.Operations = append(p.h.Operations, o)
	return nil
}

// invocation reads the fields before the arrow.
func (p *parser) invocation(sh Shape, o *Operation) error {
	known := map[string]func(string) error{
		"call": lineparser.Moment(&o.Call), "return": lineparser.Moment(&o.Return), "closed": lineparser.Moment(&o.Closed),
		"called-at": p.instantTo(&o.CalledAt), "returned-at": p.instantTo(&o.ReturnedAt),
	}
	if o.Kind.Keyed() {
		known["payload"], known["others"] = lineparser.Integer(&o.Payload), lineparser.Integer(&o.Others)
	}
	if o.Kind == model.Complete || o.Kind == model.CompleteClaim || o.Kind == model.CommitEffect {
		known["result"] = func(s string) error { o.HasResult = true; return lineparser.Quoted(&o.Result)(s) }
	}
	if o.Kind == model.Complete { // it has an effect only if the store commits by key
		known["effect"], known["account"], known["amount"] = lineparser.Quoted(&o.Effect.ID), lineparser.Quoted(&o.Effect.Account), lineparser.Moment(&o.Effect.Amount)
	}
	required := []string{"call"}
	add := func(wanted bool, name string, set func(string) error) {
		if wanted {
			known[name], required = set, append(required, name)
		}
	}
	add(sh.Delivery, "delivery", lineparser.Integer(&o.Delivery))
	add(sh.Nonce, "nonce", lineparser.Quoted(&o.Nonce))
	add(sh.Claim, "claim", func(s string) error { return lineparser.Integer(&o.Claim)(strings.TrimPrefix(s, "#")) })
	add(sh.Now, "now", p.instantTo(&o.Now))
	add(sh.Lease, "lease", func(s string) (err error) { o.Lease, err = time.ParseDuration(s); return err })
	add(sh.Before, "before", p.instantTo(&o.Before))
	add(sh.VisibleAt, "visible-at", p.instantTo(&o.VisibleAt))
	add(sh.Reason, "reason", lineparser.Quoted(&o.Reason))
	add(sh.Result, "result", lineparser.Quoted(&o.Result))
	add(sh.Guard, "guard", lineparser.Quoted((*string)(&o.Guard)))
	add(sh.Effect, "effect", lineparser.Quoted(&o.Effect.ID))
	add(sh.Effect, "account", lineparser.Quoted(&o.Effect.Account))
	add(sh.Effect, "amount", lineparser.Moment(&o.Effect.Amount))
	before, after, arrow := cutArrow(p.Rest)
	if !arrow {
		return fmt.Errorf("truncated: the operation has no answer")
	}
	p.Rest = before
	if err := p.Fields(known, required...); err != nil {
		return err
	}
	p.Rest = after
	return nil
}

// cutArrow splits the line at the first arrow outside of quotes.
func cutArrow(line string) (before, after string, found bool) {
	inside := false
	for i := 0; i < len(line); i++ {
		switch {
		case inside && line[i] == '\\':
			i++
		case line[i] == '"':
			inside = !inside
		case !inside && strings.HasPrefix(line[i:], " ->"):
			return line[:i], strings.TrimPrefix(line[i+len(" ->"):], " "), true
		}
	}
	return "", "", false
}

// response reads the fields after the arrow.
func (p *parser) response(sh Shape, o *Operation) error {
	a := &o.Answer
	outcome, err := p.Next()
	if err != nil {
		return err
	}
	switch outcome {
	case "pending", "unknown":
		a.Outcome = model.Unknown
	case "ok":
		a.Outcome = model.OK
	case "not-applied":
		a.Outcome = model.NotApplied
	default:
		return fmt.Errorf("unknown outcome %q", outcome)
	}
	if (outcome == "pending") != (o.Return == 0) {
		return fmt.Errorf("a call has either a return or the outcome pending")
	}
	if a.Outcome == model.OK && sh.Yes != "" {
		word, err := p.Next()
		if err != nil {
			return err
		}
		if word != sh.Yes && word != sh.No {
			return fmt.Errorf("%q is neither %q nor %q", word, sh.Yes, sh.No)
		}
		a.Yes = word == sh.Yes
	}
	if a.Outcome == model.OK && sh.Delivered {
		word, err := p.Next()
		if err != nil {
			return err
		}
		if a.DeliveryResult, err = parseResult(word); err != nil {
			return err
		}
	}
	if a.Outcome == model.OK && sh.Count {
		return p.Fields(p.answers(sh, o), "count")
	}
	return p.Fields(p.answers(sh, o))
}

func (p *parser) answers(sh Shape, o *Operation) map[string]func(string) error {
	a := &o.Answer
	known := map[string]func(string) error{
		"refusal":    func(s string) error { a.Refusal = Refusal(s); return knownRefusal(a.Refusal) },
		"error":      lineparser.Quoted(&a.Error),
		UnseenAnswer: flagTo(&o.Unseen),
		"applied":    flagTo(&o.Applied),
		"hung":       flagTo(&o.Hung),
		"fault":      lineparser.Integer(&o.Fault),

		"effect-failed": flagTo(&o.EffectFailed),
		"blocked":       flagTo(&o.Blocked),
		"found-record":  flagTo(&o.FoundRecord),
		"unreachable":   lineparser.Integer(&o.Unreachable),
	}
	if a.Outcome == model.OK && sh.Count {
		known["count"] = lineparser.Integer(&a.Count)
	}
	if a.Outcome == model.OK && sh.Record {
		known["state"] = func(s string) error { return lineparser.Quoted((*string)(&a.State))(s) }
		known["attempts"] = lineparser.Integer(&a.Attempts)
		known["lease-until"] = p.instantTo(&a.LeaseUntil)
		known["updated-at"] = p.instantTo(&a.UpdatedAt)
		known["token"] = lineparser.Quoted(&a.Token)
		known["reason"] = lineparser.Quoted(&a.Reason)
		known["result"] = func(s string) error { a.HasResult = true; return lineparser.Quoted(&a.Result)(s) }
	}
	return known
}

func knownRefusal(r Refusal) error {
	switch r {
	case Fenced, NotFound, Refused, Failed, TimedOut:
		return nil
	}
	return fmt.Errorf("unknown refusal %q", r)
}

func flagTo(to *bool) func(string) error {
	return func(s string) error {
		if s != "" {
			return fmt.Errorf("a flag has no value, but got %q", s)
		}
		*to = true
		return nil
	}
}

func (p *parser) instantTo(to *model.Instant) func(string) error {
	return func(s string) error {
		if s == "none" {
			*to = model.NoInstant
			return nil
		}
		if far, is := strings.CutPrefix(s, "@"); is {
			return lineparser.Parsed(to, parseInstant)(far)
		}
		d, err := time.ParseDuration(s)
		if err != nil {
			return fmt.Errorf("%q is not an offset from the epoch", s)
		}
		if *to = p.h.Epoch + model.Instant(d); *to == model.NoInstant || p.h.Offset(*to) != d {
			return fmt.Errorf("%s from the epoch is outside the years 1678 to 2261, or is the start of 1970", s)
		}
		return nil
	}
}

func parseResult(word string) (model.Result, error) {
	for r := model.ResultApplied; r.Known(); r++ {
		if r.String() == word {
			return r, nil
		}
	}
	return 0, fmt.Errorf("unknown delivery result %q", word)
}
