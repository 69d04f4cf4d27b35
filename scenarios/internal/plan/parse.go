package plan

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/textfile"
)

// Parse reads a plan, on several lines or on one, in any spelling that package textfile accepts. It refuses a text that is
// cut short or ambiguous, with the number of the line. It also reads the names that older versions printed.
//
// A plan has "effectonce plan 1", workers, keys, steps, and "end" with the number of steps. Line ends or ";" separate them.
func Parse(text string) (*Plan, error) {
	if lines := max(strings.Count(text, "\n"), strings.Count(text, "; ")); lines > maxLines {
		return nil, fmt.Errorf("plan: %d lines, at most %d are possible", lines, maxLines)
	}
	p, newNames := &Plan{Tier: Stepped}, oldNames()
	lines, numbers := numberedLines(text)
	if len(lines) == 0 {
		return nil, fmt.Errorf("plan: line 1: want %q", Header)
	}
	isEnd := func(i int) bool { return strings.HasPrefix(lines[i], "end ") }
	for i, line := range lines {
		var err error
		switch {
		case i == 0 && line != Header:
			err = fmt.Errorf("want %q", Header)
		case i > 0 && isEnd(i-1):
			err = errors.New("text after the end")
		case i == len(lines)-1 && !isEnd(i):
			err = errors.New("the plan is cut short: want the end line")
		case i > 0:
			err = p.parseLine(withNewNames(line, newNames))
		}
		if err != nil {
			return nil, fmt.Errorf("plan: line %d: %w", numbers[i], textfile.Shorten(err))
		}
	}
	return p, nil
}

// numberedLines counts each part of a one-line plan as a line.
func numberedLines(text string) (lines []string, numbers []int) {
	extra := 0
	for number, line := range textfile.Lines(text) {
		parts := SplitLines(strings.TrimSuffix(line, ";"))
		for i, part := range parts {
			if part = strings.TrimSpace(part); part != "" {
				lines, numbers = append(lines, part), append(numbers, number+extra+i)
			}
		}
		extra += len(parts) - 1
	}
	return lines, numbers
}

// SplitLines splits at line ends and at "; " outside of quotes.
func SplitLines(text string) []string {
	var lines []string
	text = strings.TrimSuffix(text, "\n")
	start, inside := 0, false
	for i := 0; i < len(text); i++ {
		switch {
		case inside && text[i] == '\\':
			i++
		case text[i] == '"':
			inside = !inside
		case !inside && text[i] == '\n':
			lines = append(lines, text[start:i])
			start = i + 1
		case !inside && strings.HasPrefix(text[i:], "; "):
			lines = append(lines, text[start:i])
			start = i + 2
			i++
		}
	}
	return append(lines, text[start:])
}

func (p *Plan) parseLine(line string) error {
	verb, rest, _ := strings.Cut(line, " ")
	switch verb {
	case "end":
		return p.parseEnd(rest)
	case "tier":
		isFirst := p.Tier == Stepped && len(p.Zones)+len(p.Steps) == 0
		if !slices.Contains([]Tier{Stepped, Concurrent, Chaos, Handler, Loop, Relay}, Tier(rest)) || !isFirst {
			return fmt.Errorf("want the tier %s, %s, %s, %s or %s, once, before the workers", Concurrent, Chaos, Handler, Loop, Relay)
		}
		p.Tier = Tier(rest)
		return nil
	case "chaos":
		if p.Tier != Chaos || p.Chaos != nil {
			return fmt.Errorf("want one chaos line, in the chaos tier only")
		}
		p.Chaos = &ChaosSettings{}
		return p.Chaos.parse(rest)
	case "effect":
		return p.parseEffectMode(rest)
	case "worker":
		zone, isNext := strings.CutPrefix(rest, fmt.Sprintf("w%d zone=", len(p.Zones)+1))
		if !isNext {
			return fmt.Errorf("want the worker w%d and its zone", len(p.Zones)+1)
		}
		seconds, err := strconv.Atoi(zone)
		if err != nil || seconds < -86400 || seconds > 86400 {
			return fmt.Errorf("%q is not a time zone in seconds east of UTC", zone)
		}
		p.Zones = append(p.Zones, seconds)
		return nil
	case "key":
		return p.parseKey(rest)
	}
	return p.ParseStep(line)
}

func (p *Plan) parseEnd(count string) error {
	if n, err := strconv.Atoi(count); err != nil || n != len(p.Steps) {
		return fmt.Errorf("the end line counts %q steps, the plan has %d", count, len(p.Steps))
	}
	return p.check()
}

func (p *Plan) parseKey(rest string) error {
	rest, isNext := strings.CutPrefix(rest, fmt.Sprintf("k%d ", len(p.Keys)+1))
	if !isNext {
		return fmt.Errorf("want the key k%d, a consumer and a message id", len(p.Keys)+1)
	}
	var k model.Key
	var err error
	consumer, id := textfile.CutWord(rest)
	if k.Consumer, err = textfile.Unquote(consumer); err == nil {
		k.ID, err = textfile.Unquote(id)
	}
	if err != nil {
		return fmt.Errorf("want a consumer and a message id: %w", err)
	}
	p.Keys = append(p.Keys, k)
	return nil
}

// ParseStep reads one step and appends it to the plan.
func (p *Plan) ParseStep(line string) error {
	var s Step
	words := strings.Fields(line)
	if len(words) == 0 {
		return errors.New("the line is blank")
	}
	if !hasNoWorker(Verb(words[0])) {
		n, err := numbered(words[0], "w", len(p.Zones))
		if err != nil {
			return err
		}
		s.Worker = n
		words = words[1:]
	}
	if len(words) == 0 {
		return fmt.Errorf("the step is cut short: want a verb after the worker")
	}
	s.Verb = Verb(words[0])
	if s.IsCall() && !s.Verb.Known() {
		return fmt.Errorf("unknown step %q", words[0])
	}
	words = words[1:]
	if s.hasKey() {
		if len(words) == 0 {
			return fmt.Errorf("the step is cut short: want a key")
		}
		n, err := numbered(words[0], "k", len(p.Keys))
		if err != nil {
			return err
		}
		s.Key, words = n, words[1:]
	}
	if err := setFields(stepFields(&s), words); err != nil {
		return err
	}
	p.Steps = append(p.Steps, s)
	return s.check(p.Tier)
}

// setFields reads name=value words, in any order.
func setFields(fields []stepField, words []string) error {
	given := make([]bool, len(fields))
	for _, word := range words {
		name, value, _ := strings.Cut(word, "=")
		i := slices.IndexFunc(fields, func(f stepField) bool { return f.name == name })
		if i < 0 {
			return fmt.Errorf("unexpected %q", word)
		}
		if given[i] {
			return fmt.Errorf("%s is given twice", name)
		}
		given[i] = true
		if err := fields[i].set(value); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

func numbered(word, prefix string, most int) (int, error) {
	n, err := strconv.Atoi(strings.TrimPrefix(word, prefix))
	if err != nil || !strings.HasPrefix(word, prefix) || n < 1 || n > most {
		return 0, fmt.Errorf("%q is not one of %s1 to %s%d", word, prefix, prefix, most)
	}
	return n, nil
}
