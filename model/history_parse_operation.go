package model

import (
	"fmt"
	"strings"
	"time"
)

// ParseOperation reads one line that [History.PrintOperation] wrote. Its instants are offsets from this history's
// epoch.
func (h *History) ParseOperation(line string) (Operation, error) {
	p := parser{h: &History{Epoch: h.Epoch}}
	rest, is := strings.CutPrefix(lineWithNewNames(line), "op ")
	if !is {
		return Operation{}, fmt.Errorf("model: operation: %q does not begin with \"op\"", line)
	}
	p.rest = rest
	if err := p.operation(); err != nil {
		return Operation{}, fmt.Errorf("model: operation: %w", err)
	}
	return p.h.Operations[0], nil
}

func (p *parser) operation() error {
	var o Operation
	if err := p.word(integer(&o.ID)); err != nil {
		return err
	}
	worker, err := p.next()
	if err != nil {
		return err
	}
	number, handle, _ := strings.Cut(worker, "/")
	if numbered("w", &o.Worker, maxWorker)(number) != nil || integer(&o.Handle)(handle) != nil {
		return fmt.Errorf("%q is not a worker up to w%d and its handle, such as w1/1", worker, maxWorker)
	}
	kind, err := p.next()
	if err != nil {
		return err
	}
	o.Kind = Kind(kind)
	sh, known := shapes[o.Kind]
	if !known {
		return fmt.Errorf("unknown kind %q", kind)
	}
	if sh.key {
		if err := p.word(quoted(&o.Key.Consumer), quoted(&o.Key.ID)); err != nil {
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
func (p *parser) invocation(sh shape, o *Operation) error {
	known := map[string]func(string) error{
		"call": moment(&o.Call), "return": moment(&o.Return), "closed": moment(&o.Closed),
		"called-at": p.instantTo(&o.CalledAt), "returned-at": p.instantTo(&o.ReturnedAt),
	}
	if sh.key {
		known["payload"], known["others"] = integer(&o.Payload), integer(&o.Others)
	}
	if o.Kind == Complete || o.Kind == CompleteClaim || o.Kind == CommitEffect {
		known["result"] = func(s string) error { o.HasResult = true; return quoted(&o.Result)(s) }
	}
	if o.Kind == Complete { // it has an effect only if the store commits by key
		known["effect"], known["account"], known["amount"] = quoted(&o.Effect.ID), quoted(&o.Effect.Account), moment(&o.Effect.Amount)
	}
	required := []string{"call"}
	add := func(wanted bool, name string, set func(string) error) {
		if wanted {
			known[name], required = set, append(required, name)
		}
	}
	add(sh.delivery, "delivery", integer(&o.Delivery))
	add(sh.nonce, "nonce", quoted(&o.Nonce))
	add(sh.claim, "claim", func(s string) error { return integer(&o.Claim)(strings.TrimPrefix(s, "#")) })
	add(sh.now, "now", p.instantTo(&o.Now))
	add(sh.lease, "lease", func(s string) (err error) { o.Lease, err = time.ParseDuration(s); return err })
	add(sh.before, "before", p.instantTo(&o.Before))
	add(sh.visibleAt, "visible-at", p.instantTo(&o.VisibleAt))
	add(sh.reason, "reason", quoted(&o.Reason))
	add(sh.result, "result", quoted(&o.Result))
	add(sh.guard, "guard", quoted((*string)(&o.Guard)))
	add(sh.effect, "effect", quoted(&o.Effect.ID))
	add(sh.effect, "account", quoted(&o.Effect.Account))
	add(sh.effect, "amount", moment(&o.Effect.Amount))
	before, after, arrow := cutArrow(p.rest)
	if !arrow {
		return fmt.Errorf("truncated: the operation has no answer")
	}
	p.rest = before
	if err := p.fields(known, required...); err != nil {
		return err
	}
	p.rest = after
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
func (p *parser) response(sh shape, o *Operation) error {
	a := &o.Answer
	outcome, err := p.next()
	if err != nil {
		return err
	}
	switch outcome {
	case "pending", "unknown":
		a.Outcome = Unknown
	case "ok":
		a.Outcome = OK
	case "not-applied":
		a.Outcome = NotApplied
	default:
		return fmt.Errorf("unknown outcome %q", outcome)
	}
	if (outcome == "pending") != (o.Return == 0) {
		return fmt.Errorf("a call has either a return or the outcome pending")
	}
	if a.Outcome == OK && sh.yes != "" {
		word, err := p.next()
		if err != nil {
			return err
		}
		if word != sh.yes && word != sh.no {
			return fmt.Errorf("%q is neither %q nor %q", word, sh.yes, sh.no)
		}
		a.Yes = word == sh.yes
	}
	if a.Outcome == OK && sh.delivered {
		word, err := p.next()
		if err != nil {
			return err
		}
		if a.DeliveryResult, err = parseResult(word); err != nil {
			return err
		}
	}
	if a.Outcome == OK && sh.count {
		return p.fields(p.answers(sh, o), "count")
	}
	return p.fields(p.answers(sh, o))
}

func (p *parser) answers(sh shape, o *Operation) map[string]func(string) error {
	a := &o.Answer
	known := map[string]func(string) error{
		"refusal":    func(s string) error { a.Refusal = Refusal(s); return knownRefusal(a.Refusal) },
		"error":      quoted(&a.Error),
		UnseenAnswer: flagTo(&o.Unseen),
		"applied":    flagTo(&o.Applied),
		"hung":       flagTo(&o.Hung),
		"fault":      integer(&o.Fault),

		"effect-failed": flagTo(&o.EffectFailed),
		"blocked":       flagTo(&o.Blocked),
		"found-record":  flagTo(&o.FoundRecord),
		"unreachable":   integer(&o.Unreachable),
	}
	if a.Outcome == OK && sh.count {
		known["count"] = integer(&a.Count)
	}
	if a.Outcome == OK && sh.record {
		known["state"] = func(s string) error { return quoted((*string)(&a.State))(s) }
		known["attempts"] = integer(&a.Attempts)
		known["lease-until"] = p.instantTo(&a.LeaseUntil)
		known["updated-at"] = p.instantTo(&a.UpdatedAt)
		known["token"] = quoted(&a.Token)
		known["reason"] = quoted(&a.Reason)
		known["result"] = func(s string) error { a.HasResult = true; return quoted(&a.Result)(s) }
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

func (p *parser) instantTo(to *Instant) func(string) error {
	return func(s string) error {
		if s == "none" {
			*to = NoInstant
			return nil
		}
		if far, is := strings.CutPrefix(s, "@"); is {
			return parsed(to, parseInstant)(far)
		}
		d, err := time.ParseDuration(s)
		if err != nil {
			return fmt.Errorf("%q is not an offset from the epoch", s)
		}
		if *to = p.h.Epoch + Instant(d); *to == NoInstant || p.h.Offset(*to) != d {
			return fmt.Errorf("%s from the epoch is outside the years 1678 to 2261, or is the start of 1970", s)
		}
		return nil
	}
}
