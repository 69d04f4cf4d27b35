package plan

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/model"
)

// Parse reads a printed plan, on several lines or on one. It refuses a text that is cut or changed, with the number of
// the line. It also reads the names that older versions printed. Comments may stand before the plan, in lines that begin with #.
func Parse(text string) (*Plan, error) {
	p := &Plan{Tier: Stepped}
	comments, text := cutComments(text)
	lines := SplitLines(strings.TrimRight(text, " \t\r\n"))
	if len(lines) == 0 || lines[0] != Header {
		return nil, fmt.Errorf("plan: line %d: want %q", comments+1, Header)
	}
	newNames := oldNames()
	for i, line := range lines[1:] {
		lines[i+1] = withNewNames(line, newNames)
		if err := p.parseLine(lines[i+1], i == len(lines)-2); err != nil {
			return nil, fmt.Errorf("plan: line %d: %w", comments+i+2, err)
		}
	}
	return p, p.checkPrinted(lines, comments)
}

// cutComments returns how many lines the comments before a plan have, and the plan. Git may have given each line the end that
// Windows uses.
func cutComments(text string) (lines int, plan string) {
	text = strings.ReplaceAll(text, "\r\n", "\n")
	for strings.HasPrefix(text, "#") {
		_, text, _ = strings.Cut(text, "\n")
		lines++
	}
	return lines, text
}

// checkPrinted refuses lines that the plan would print in another way, because a part of them was not understood.
func (p *Plan) checkPrinted(lines []string, comments int) error {
	printed := p.lines()
	for i, want := range printed {
		if i >= len(lines) || lines[i] != want {
			return fmt.Errorf("plan: line %d: want %q", comments+i+1, want)
		}
	}
	if len(lines) > len(printed) {
		return fmt.Errorf("plan: line %d: text after the end", comments+len(printed)+1)
	}
	return nil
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

// parseLine reads one line. last says that it is the plan's last one.
func (p *Plan) parseLine(line string, last bool) error {
	verb, rest, _ := strings.Cut(line, " ")
	switch {
	case verb == "end":
		return p.parseEnd(rest)
	case last:
		return fmt.Errorf("the plan is cut short: want the end line")
	case verb == "tier":
		if !slices.Contains([]Tier{Concurrent, Chaos, Handler, Loop}, Tier(rest)) || len(p.Zones) > 0 {
			return fmt.Errorf("want the tier %s, %s, %s or %s, before the workers", Concurrent, Chaos, Handler, Loop)
		}
		p.Tier = Tier(rest)
		return nil
	case verb == "chaos":
		if p.Tier != Chaos || p.Chaos != nil {
			return fmt.Errorf("want one chaos line, in the chaos tier only")
		}
		p.Chaos = &ChaosSettings{}
		return p.Chaos.parse(rest)
	case verb == "effect":
		return p.parseEffectMode(rest)
	case verb == "worker":
		_, zone, _ := strings.Cut(rest, " zone=")
		seconds, err := strconv.Atoi(zone)
		if err != nil || seconds < -86400 || seconds > 86400 {
			return fmt.Errorf("%q is not a time zone in seconds east of UTC", zone)
		}
		p.Zones = append(p.Zones, seconds)
		return nil
	case verb == "key":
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
	var name string
	var k model.Key
	if _, err := fmt.Sscanf(rest, "%s %q %q", &name, &k.Consumer, &k.ID); err != nil {
		return fmt.Errorf("want a name, a consumer and a message id: %w", err)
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
	fields := stepFields(&s)
	for _, word := range words {
		if err := setField(fields, word); err != nil {
			return err
		}
	}
	p.Steps = append(p.Steps, s)
	return s.check(p.Tier)
}

func setField(fields []stepField, word string) error {
	name, value, _ := strings.Cut(word, "=")
	for _, f := range fields {
		if f.name == name {
			if err := f.set(value); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			return nil
		}
	}
	return fmt.Errorf("unexpected %q", word)
}

func numbered(word, prefix string, most int) (int, error) {
	n, err := strconv.Atoi(strings.TrimPrefix(word, prefix))
	if err != nil || !strings.HasPrefix(word, prefix) || n < 1 || n > most {
		return 0, fmt.Errorf("%q is not one of %s1 to %s%d", word, prefix, prefix, most)
	}
	return n, nil
}
