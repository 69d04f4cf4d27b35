package checker

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// Explain describes the result for the person who has to fix the code. For a violation it prints the steps with a mark at the wrong
// one, the line to look at, and a fix. Text from messages and stores is escaped.
//
// The first line is the report's own result. In a report with findings, these follow with their numbers, and then the table.
func (r *Report) Explain() string {
	var p printer
	var findings []NumberedFinding
	if r.Findings == nil {
		p.result(r)
	} else {
		p.line(r.firstLine())
		findings = r.NumberedFindings()
	}
	for rest := findings; len(rest) > 0; {
		group := withNumber(rest, rest[0].Number)
		p.group(group)
		rest = rest[len(group):]
	}
	p.recipe(r)
	if r.Table != nil && r.Verdict != Pass {
		p.line("\n" + strings.Join(r.shownTable(findings).Lines(), "\n"))
	}
	p.acceptLines(findings, r.OfHandler())
	if r.AfterFindings != "" {
		p.WriteByte('\n')
		p.textWithCode("", r.AfterFindings)
	}
	if r.Verdict != Pass {
		p.paragraph("", r.Reading)
	}
	return p.String()
}

func (r *Report) firstLine() string {
	switch {
	case r.Verdict == Pass:
		return "pass"
	case r.Verdict == Undecided:
		return "UNDECIDED (not a violation): " + r.Limit
	case r.Verdict == Inconclusive:
		return "INCONCLUSIVE (not a violation): " + r.Limit
	case len(r.Reasons) == 0: // another program wrote the report
		return string(r.Verdict)
	}
	return r.Reasons[0].firstLine(r.History)
}

func withNumber(all []NumberedFinding, number int) []NumberedFinding {
	return slices.DeleteFunc(slices.Clone(all), func(f NumberedFinding) bool { return f.Number != number })
}

// printer writes the failure of each kind of test.
type printer struct{ strings.Builder }

const indent = "   "

// line writes a text that must stay in one piece.
func (p *printer) line(text string) { p.WriteString(text + "\n") }

func (p *printer) paragraph(label, text string) { p.WriteString(wording.Paragraph(label, text)) }

// textWithCode wraps each line of a text, apart from code, which is indented further than a list.
func (p *printer) textWithCode(label, text string) {
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "    ") {
			p.code(line)
		} else {
			p.paragraph(label, line)
		}
		label = strings.Repeat(" ", len(label))
	}
}

func (p *printer) code(line string) {
	p.line(indent + "         " + strings.TrimSpace(wording.Printable(line)))
}

// result writes a report without findings, such as that of a single history.
func (p *printer) result(r *Report) {
	if r.Verdict != Violated || len(r.Reasons) == 0 {
		p.line(r.firstLine())
		return
	}
	for i := range r.Reasons {
		reason := &r.Reasons[i]
		if i > 0 {
			p.WriteByte('\n')
		}
		p.line(reason.firstLine(r.History))
		if reason.Headline != "" {
			p.paragraph(indent, reason.violatedInvariant())
		}
		p.steps(reason, r.History)
		p.remedy(reason, Finding{})
		if deliverylog.IsLog(r.History) {
			p.paragraph(indent, fmt.Sprintf("(violated invariant: %s)", reason.Invariant))
		}
	}
	for _, situation := range r.Also {
		p.paragraph(indent+"It also fails: ", situation)
	}
}

// group writes the findings that have one fix, with the steps of the first one.
func (p *printer) group(group []NumberedFinding) {
	first := group[0]
	p.WriteByte('\n')
	p.paragraph(fmt.Sprintf("%d) ", first.Number), first.heading())
	for _, other := range group[1:] {
		p.paragraph(indent+"also ", other.Title())
	}
	if first.Evidence == nil {
		sentences, _, _ := strings.Cut(first.Steps, "\n\n")
		p.paragraph(indent, sentences)
		p.remedy(&Reason{}, first.Finding)
		return
	}
	history := first.Evidence.History
	for i := range first.Evidence.Reasons {
		reason := &first.Evidence.Reasons[i]
		finding := first.Finding
		if i > 0 { // the same steps have harmed another message
			p.WriteByte('\n')
			finding = Finding{}
		}
		if deliverylog.IsLog(history) {
			p.paragraph(indent, reason.Sentence)
		} else {
			p.paragraph(indent, reason.violatedInvariant())
		}
		if first.Result != RowPartial {
			p.steps(reason, history)
		}
		p.remedy(reason, finding)
	}
}

// heading names the invariant, unless the next line does.
func (f NumberedFinding) heading() string {
	reason := f.reason()
	if f.Evidence == nil || !deliverylog.IsLog(f.Evidence.History) {
		return cmp.Or(f.Title(), reason.Headline, string(f.Invariant), string(reason.Invariant), "a limit of the store")
	}
	return fmt.Sprintf("%s [%s]", cmp.Or(f.Title(), reason.Wrong), reason.Invariant)
}

func (p *printer) steps(r *Reason, history string) {
	picture, facts := r.draw(history)
	p.WriteString("\n" + picture + "\n")
	p.paragraph(indent, facts)
}

func (p *printer) remedy(r *Reason, f Finding) {
	p.paragraph(indent, f.Needs)
	if r.SourceIsGeneral {
		p.quote("Start at ", r.Source+" (the bug may lie elsewhere)", r.SourceCode)
	} else {
		p.quote("Look at ", r.Source, r.SourceCode)
	}
	p.quote("   from ", r.Caller, r.CallerCode)

	label := indent + "Fix: "
	if r.AdviceIsGeneral || f.FixIsGeneral {
		label = indent
	}
	if r.Advice != "" {
		p.paragraph(label, r.Advice)
		label = strings.Repeat(" ", len(label))
	}
	ownLines := slices.DeleteFunc(slices.Clone(f.Lines), isOption)
	if fix, leadsToLine := strings.CutSuffix(f.Fix, ":"); leadsToLine && len(ownLines) == 0 {
		f.Fix = fix + "." // its line is below the table
	}
	p.textWithCode(label, f.Fix)
	for _, line := range ownLines {
		p.code(line)
	}
}

// isOption tells an option of scenarios.Test from a field of the store.
func isOption(line string) bool { return strings.HasPrefix(line, "scenarios.") }

// quote does not cut the code, because the bug may be anywhere in it.
func (p *printer) quote(label, source, code string) {
	if source == "" {
		return
	}
	place := wording.Printable(indent + label + source)
	switch {
	case code == "":
		p.line(place)
	case len(place+" | "+code) <= wording.Width:
		p.paragraph(place+" | ", code)
	default:
		p.line(place)
		p.paragraph(indent+"      | ", code)
	}
}

func (p *printer) recipe(r *Report) {
	heading, rules := r.Recipe()
	if heading == "" {
		return
	}
	p.WriteByte('\n')
	p.paragraph("", heading)
	for _, rule := range rules {
		p.paragraph(indent+"- ", rule)
	}
}

// shownTable refers to the findings by their numbers. The page says why each other row is partial.
func (r *Report) shownTable(findings []NumberedFinding) Table {
	t := slices.Clone(r.Table)
	for i, row := range t {
		numbers := numbersOf(findings, func(f Finding) bool { return f.isOfRow(row) })
		switch {
		case numbers != "":
			t[i].Source = "see " + numbers
		case row.Result == RowPartial && r.Verdict == Violated:
			t[i].Why = "run again after the fixes"
			if _, remarks, hasRemarks := strings.Cut(row.Why, "; "); hasRemarks {
				t[i].Why += "; " + remarks
			}
		}
	}
	return t
}

func numbersOf(findings []NumberedFinding, matches func(Finding) bool) string {
	var numbers []string
	for _, f := range findings {
		if matches(f.Finding) {
			numbers = wording.AppendNew(numbers, strconv.Itoa(f.Number))
		}
	}
	return strings.Join(numbers, ", ")
}

// acceptLines writes the options that would accept findings, and names the findings that have no such line.
func (p *printer) acceptLines(findings []NumberedFinding, isOfHandler bool) {
	var options []string
	for _, f := range findings {
		for _, line := range f.Lines {
			if isOption(line) {
				options = wording.AppendNew(options, line)
			}
		}
	}
	facts := slices.DeleteFunc(slices.Clone(options), isAcceptance)
	risks := slices.DeleteFunc(slices.Clone(options), func(option string) bool { return !isAcceptance(option) })
	p.options("If that cannot happen in your service, add to scenarios.Test:", facts, findings)
	p.options("If your design gives that up on purpose, add to scenarios.Test:", risks, findings)

	needsFix := func(f Finding) bool { return f.When != "" && f.Result != RowPartial && f.Lines == nil }
	if numbers := numbersOf(findings, needsFix); numbers != "" && options != nil {
		p.paragraph("", "These lines do not make "+numbers+" pass. Only a fix helps there.")
	}
	isRepeat := func(f Finding) bool { return needsFix(f) && f.Result == string(model.Doubled) }
	if isOfHandler && numbersOf(findings, isRepeat) != "" {
		p.WriteByte('\n')
		p.paragraph("", "If your effect may repeat anyway, state scenarios.AtLeastOnce(). That gives up each check for a second effect.")
	}
}

// isAcceptance tells an option that accepts a harm from one that states a [ServiceFact].
func isAcceptance(option string) bool { return strings.HasPrefix(option, "scenarios.Accept(") }

// options writes each option with the numbers of its findings.
func (p *printer) options(heading string, options []string, findings []NumberedFinding) {
	if len(options) > 0 {
		p.line("\n" + heading)
	}
	for _, option := range options {
		numbers := numbersOf(findings, func(f Finding) bool { return slices.Contains(f.Lines, option) })
		if !isAcceptance(option) && leavesPartOfFinding(option, findings) {
			numbers = "only a part of " + numbers
		}
		p.line(fmt.Sprintf("    %s, // %s", wording.Printable(option), numbers))
	}
}

// leavesPartOfFinding reports whether an option rules out only some of the findings that share a number.
func leavesPartOfFinding(option string, findings []NumberedFinding) bool {
	lacksOption := func(f NumberedFinding) bool { return !slices.Contains(f.Lines, option) }
	return slices.ContainsFunc(findings, func(f NumberedFinding) bool {
		return !lacksOption(f) && slices.ContainsFunc(withNumber(findings, f.Number), lacksOption)
	})
}
