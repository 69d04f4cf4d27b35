package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/effectonce/effectonce/model/textfile"
)

// A policy file keeps the rules in the user's repository, so that a review sees each change. A line is a flag's name without the
// dash, and its value:
//
//	# rules for the gate
//	require postgres
//	min-plans 200
//	promised StaleClaimRefused
//	allow-waiver NoEarlySteal until 2027-03-31: the old consumer ignores leases, ticket 12
//
// The lines allow-partial and allow-skips stand for -complete=false and -forbid-skips=false. A flag on the command line replaces
// all of its lines.

// readPolicyFile reads the rules of a file. today is for the end dates of waivers.
func readPolicyFile(path string, today time.Time) (*policy, error) {
	text, err := textfile.Read(path)
	if err != nil {
		return nil, fmt.Errorf("-policy %s: %w", path, withoutPath(err))
	}
	return parsePolicy(path, string(text), today)
}

func parsePolicy(path, text string, today time.Time) (*policy, error) {
	p := &policy{complete: true, forbidsSkips: true, lines: map[string]string{}}
	var rules []string // of the lines so far
	number := 0
	for line := range textfile.Split(text) {
		number++
		line = strings.TrimSpace(strings.ReplaceAll(line, "\t", " "))
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		rule, value := textfile.CutWord(line)
		at := fmt.Sprintf("%s:%d", path, number)
		name, err := p.readRule(rule, value, at, today)
		flag := cmp.Or(map[string]string{"allow-partial": "complete", "allow-skips": "forbid-skips"}[rule], rule)
		if first := p.lines[flag+" "+name]; err == nil && first != "" {
			says := "the opposite"
			if slices.Contains(rules, rule) {
				says = "the same"
			}
			err = fmt.Errorf("%s says %s; delete one of the two lines", first, says)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", at, err)
		}
		p.lines[flag], p.lines[flag+" "+name] = path, at
		p.written = append(p.written, policyLine{at, flag, line})
		rules = append(rules, rule)
	}
	if len(p.lines) == 0 {
		return nil, fmt.Errorf("%s:%d: the file has no rule; write one, such as %q", path, max(1, number), examples()["require"])
	}
	return p, nil
}

// readRule adds one rule, and returns the name that it is about.
func (p *policy) readRule(rule, value, at string, today time.Time) (name string, err error) {
	if example := examples()[rule]; example != "" && example != rule && value == "" {
		return "", fmt.Errorf("%s has no value; write it behind the name, such as %q", rule, example)
	}
	if examples()[rule] == rule && withoutComment(" "+value) != "" {
		return "", fmt.Errorf("%s takes no value; the lines allow-partial and allow-skips turn the defaults off", rule)
	}
	switch rule {
	case "require":
		if !utf8.ValidString(withoutComment(value)) {
			return "", errors.New("the name is not UTF-8; save the file as UTF-8")
		}
		p.require = append(p.require, value)
		return value, nil
	case "promised", "forbid-risk":
		value = withoutComment(value)
		names := &p.promised
		if rule == "forbid-risk" {
			names = &p.forbidden
		}
		if err := list(names)(value); err != nil {
			return "", err
		}
		return value, p.validate()
	case "complete", "allow-partial":
		p.complete = rule == "complete"
		return "", nil
	case "forbid-skips", "allow-skips":
		p.forbidsSkips = rule == "forbid-skips"
		return "", nil
	case "min-plans":
		value = withoutComment(value)
		if p.minPlans, err = strconv.Atoi(value); err != nil || p.minPlans < 0 {
			return "", fmt.Errorf("min-plans is %q; write a number from 0", value)
		}
		return "", nil
	case "allow-waiver":
		return p.readWaiver(value, at, today)
	}
	return "", fmt.Errorf("unknown rule %q; the rules are %s", rule, strings.Join(slices.Sorted(maps.Keys(examples())), ", "))
}

// commentStarts returns where a comment may begin: at each # after white space.
func commentStarts(value string) (starts []int) {
	afterSpace := false
	for i, r := range value {
		if r == '#' && afterSpace {
			starts = append(starts, i)
		}
		afterSpace = unicode.IsSpace(r)
	}
	return starts
}

func withoutComment(value string) string {
	return strings.TrimSpace(value[:append(commentStarts(value), len(value))[0]])
}

// missing returns the names in a value of require that have no report. A name may contain a comma or " #" itself, so the value
// is a list with a comment only if no report has it as its name.
func (p *policy) missing(value string, hasReport func(string) bool) []string {
	names := []string{value}
	// Beside "require shop", the line "require shop #2" can only mean another store.
	if bare := withoutComment(value); p.lines["require"] != "" && (bare == value || !slices.Contains(p.require, bare)) {
		for _, end := range append(commentStarts(value), len(value)) {
			if hasReport(strings.TrimSpace(value[:end])) {
				return nil
			}
		}
		names = strings.Split(strings.TrimSuffix(bare, ","), ",")
	}
	for i := range names {
		names[i] = strings.TrimSpace(names[i])
	}
	return slices.DeleteFunc(names, hasReport)
}

// examples has a line for each rule.
func examples() map[string]string {
	return map[string]string{
		"require": "require postgres", "min-plans": "min-plans 200", "promised": "promised StaleClaimRefused",
		"complete": "complete", "allow-waiver": "allow-waiver NoEarlySteal until 2027-03-31: the reason", "forbid-risk": "forbid-risk LateWorker",
		"forbid-skips": "forbid-skips", "allow-partial": "allow-partial", "allow-skips": "allow-skips",
	}
}

// readWaiver reads "INVARIANT until DATE: REASON". The date is the last day. Both are required, so that nobody forgets a waiver.
func (p *policy) readWaiver(text, at string, today time.Time) (invariant string, err error) {
	head, reason, _ := strings.Cut(text, ":")
	words := strings.Fields(head)
	if len(words) != 3 || words[1] != "until" || strings.TrimSpace(reason) == "" {
		return "", fmt.Errorf("a waiver needs an end date and a reason, such as %q", examples()["allow-waiver"])
	}
	invariant = words[0]
	if err := knownInvariant(invariant); err != nil {
		return "", err
	}
	until, err := time.Parse(time.DateOnly, words[2])
	switch {
	case err != nil:
		return "", fmt.Errorf("%q is no date; write year, month and day, such as 2027-03-31", words[2])
	case today.Before(until.AddDate(0, 0, 1)):
		p.allowed = append(p.allowed, invariant)
	default:
		p.expired = append(p.expired, fmt.Sprintf("%s: the waiver for %s ended on %s; mend the store and delete this line, or agree on a later date", at, invariant, words[2]))
	}
	return invariant, nil
}

// fillIn takes the rules of a policy file, except for those that a flag has set.
func (p *policy) fillIn(file *policy, isSet func(flag string) bool) {
	p.lines = file.lines
	p.unused = append(p.unused, replacedLines(file, isSet)...)
	for rule, take := range map[string]func(){
		"require":      func() { p.require = file.require },
		"complete":     func() { p.complete = file.complete },
		"promised":     func() { p.promised = file.promised },
		"forbid-risk":  func() { p.forbidden = file.forbidden },
		"forbid-skips": func() { p.forbidsSkips = file.forbidsSkips },
		"allow-waiver": func() { p.allowed, p.expired = file.allowed, file.expired },
		"min-plans": func() {
			if file.lines["min-plans"] != "" {
				p.minPlans = file.minPlans
			}
		},
	} {
		if isSet(rule) {
			delete(p.lines, rule)
		} else {
			take()
		}
	}
}

// source says where a rule comes from: a line of the policy file, or a flag.
func (p *policy) source(rule, name string) string {
	if p.lines[rule] == "" {
		return "-" + rule
	}
	if at := p.lines[rule+" "+name]; at != "" {
		return at
	}
	return p.lines[rule]
}
