package history

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/internal/lineparser"
)

// Parse reads a history as [History.Print] writes it, in any spelling that package textfile accepts and with fields in any
// order. It refuses a text that is truncated, incomplete or ambiguous, and names the line. Histories that use older names are
// read, too.
func Parse(text string) (*History, error) {
	p := &parser{h: &History{}}
	p.sections = p.allSections()
	if err := p.Parse(text, historyHeader, p.line); err != nil {
		return nil, fmt.Errorf("model: history: %w", err)
	}
	if err := p.h.Validate(); err != nil {
		return nil, err
	}
	return p.h, nil
}

type parser struct {
	lineparser.Parser
	h        *History
	sections []section // those that may still come
}

// section is the lines that begin with one verb.
type section struct {
	verb              string
	required, repeats bool
	read              func() error
}

func (p *parser) allSections() []section {
	h := p.h
	return []section{
		{verb: "store", required: true, read: func() error { return p.Word(lineparser.Quoted(&h.Store)) }},
		{verb: "scenario", required: true, read: func() error { return p.Word(lineparser.Quoted(&h.Scenario)) }},
		{verb: "seed", required: true, read: func() error { return p.Word(lineparser.Unsigned(&h.Seed)) }},
		{verb: "epoch", required: true, read: p.epoch},
		{verb: "contract", required: true, read: p.contract},
		{verb: "waiver", repeats: true, read: p.waiver},
		{verb: "accept", repeats: true, read: p.acceptance},
		{verb: "harmless", repeats: true, read: p.harmlessCall},
		{verb: "capabilities", required: true, read: p.capabilities},
		{verb: "zone", repeats: true, read: p.zone},
		{verb: "fault", repeats: true, read: p.fault},
		{verb: "situation", repeats: true, read: p.situation},
		{verb: "op", repeats: true, read: p.validOperation},
		{verb: "ledger", read: p.ledger},
		{verb: "effect", repeats: true, read: p.effect},
		{verb: "end", read: func() error { return p.End(len(h.Operations), "operations") }},
	}
}

func (p *parser) line() error {
	p.Rest = lineWithNewNames(p.Rest)
	verb, _ := p.Next()
	for i, s := range p.sections {
		if s.verb == verb {
			if !s.repeats {
				i++
			}
			p.sections = p.sections[i:]
			return s.read()
		}
		if s.required {
			return fmt.Errorf("want the line %q, not %q", s.verb, verb)
		}
	}
	return fmt.Errorf("the line %q is unknown, or comes too late", verb)
}

// epoch also takes a space between the date and the time, as Python and Postgres print it.
func (p *parser) epoch() (err error) {
	p.h.Epoch, err = parseInstant(strings.Replace(p.Rest, " ", "T", 1))
	p.Rest = ""
	return err
}

func parseInstant(s string) (model.Instant, error) {
	t, err := time.Parse(time.RFC3339Nano, s)
	if err != nil {
		return 0, fmt.Errorf("%q is not an RFC 3339 time with a zone, such as 2026-01-01T00:00:00Z", s)
	}
	i := model.InstantOf(t)
	if !i.Time().Equal(t) {
		return 0, fmt.Errorf("%s is outside the years 1678 to 2261, or is the start of 1970, which stands for no time", s)
	}
	return i, nil
}

func (p *parser) contract() error {
	var seen []string
	for p.Rest != "" {
		word, _ := p.Next()
		name, value, _ := strings.Cut(word, "=")
		if slices.Contains(seen, name) {
			return fmt.Errorf("the fact %s is given twice", name)
		}
		seen = append(seen, name)
		if err := parseContractField(&p.h.Contract, name, value); err != nil {
			return err
		}
	}
	return nil
}

func (p *parser) waiver() error {
	name, err := p.Next()
	if err != nil {
		return err
	}
	w := model.Waiver{Invariant: model.InvariantID(name)}
	err = p.Fields(map[string]func(string) error{
		"until": func(s string) (err error) {
			if s != "never" {
				w.Until, err = time.Parse(time.RFC3339Nano, s)
			}
			return err
		},
		"reason": lineparser.Quoted(&w.Reason),
	}, "until", "reason")
	p.h.Contract.Waivers = append(p.h.Contract.Waivers, w)
	return err
}

func (p *parser) acceptance() error {
	name, err := p.Next()
	if err != nil {
		return err
	}
	a := model.Acceptance{Risk: model.Risk(name)}
	err = p.Fields(map[string]func(string) error{"reason": lineparser.Quoted(&a.Reason)}, "reason")
	p.h.Contract.Accepted = append(p.h.Contract.Accepted, a)
	return err
}

func (p *parser) harmlessCall() error {
	kind, err := p.Next()
	if err != nil {
		return err
	}
	c := HarmlessCall{Kind: model.Kind(kind)}
	setFinds := func(s string) error {
		c.Finds = Found(s)
		return nil
	}
	if err := p.Fields(map[string]func(string) error{"finds": setFinds}, "finds"); err != nil {
		return err
	}
	p.h.Harmless = append(p.h.Harmless, c)
	return c.validate()
}

func (p *parser) capabilities() error {
	for p.Rest != "" {
		kind, _ := p.Next()
		p.h.Capabilities = append(p.h.Capabilities, model.Kind(kind))
	}
	return nil
}

func (p *parser) zone() error {
	var worker, seconds int
	if err := p.Word(lineparser.Numbered("w", &worker, lineparser.MaxWorker), lineparser.Integer(&seconds)); err != nil {
		return err
	}
	if p.h.Zones = append(p.h.Zones, seconds); worker != len(p.h.Zones) {
		return fmt.Errorf("want the zone of w%d", len(p.h.Zones))
	}
	return nil
}

func (p *parser) fault() error {
	var f Fault
	if err := p.Word(lineparser.Integer(&f.ID), lineparser.Quoted(&f.Name)); err != nil {
		return err
	}
	err := p.Fields(map[string]func(string) error{
		"worker": lineparser.Numbered("", &f.Worker, lineparser.MaxWorker), "request": lineparser.Integer(&f.Request), "from": lineparser.Moment(&f.From), "to": lineparser.Moment(&f.To), "detail": lineparser.Quoted(&f.Detail),
	}, "worker", "from", "to")
	p.h.Faults = append(p.h.Faults, f)
	return err
}

func (p *parser) situation() error {
	var m SituationCount
	err := p.Word(lineparser.Quoted(&m.Name), lineparser.Integer(&m.Count))
	p.h.Situations = append(p.h.Situations, m)
	return err
}

// validOperation checks an operation while its line is known.
func (p *parser) validOperation() error {
	i, lastCall := len(p.h.Operations), int64(0)
	if i > 0 {
		lastCall = p.h.Operations[i-1].Call
	}
	if err := p.operation(); err != nil {
		return err
	}
	if err := p.h.validate(i, &p.h.Operations[i], lastCall); err != nil {
		return fmt.Errorf("operation %d: %w", i+1, err)
	}
	return nil
}

func (p *parser) ledger() error {
	err := p.Fields(map[string]func(string) error{"read": lineparser.Moment(&p.h.LedgerRead)})
	if err == nil && p.h.LedgerRead == 0 {
		return fmt.Errorf("want the moment at which the ledger was read, from 1")
	}
	return err
}

func (p *parser) effect() error {
	var e EffectRow
	if err := p.Word(lineparser.Quoted(&e.Key.Consumer), lineparser.Quoted(&e.Key.ID)); err != nil {
		return err
	}
	err := p.Fields(map[string]func(string) error{
		"id": lineparser.Quoted(&e.Effect.ID), "account": lineparser.Quoted(&e.Effect.Account), "amount": lineparser.Moment(&e.Effect.Amount),
	}, "id", "account", "amount")
	p.h.Effects = append(p.h.Effects, e)
	return err
}
