package main

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/checker"
)

// annotate prints a workflow command for each finding, so that GitHub shows them on the run's page and in the pull
// request. GitHub shows ten errors of a step, so all tests with the same invariant, line and fix share one.
func (r *result) annotate(to io.Writer) {
	type finding struct{ invariant, source, fix string }
	var order []finding
	messages := map[finding]string{}
	more := map[finding]int{}
	for _, w := range r.violations() {
		for _, a := range annotationsOf(&w.report) {
			id := finding{string(a.reason.Invariant), a.reason.Source, a.fix}
			if _, known := messages[id]; known {
				more[id]++
				continue
			}
			order = append(order, id)
			messages[id] = w.plainName() + ": " + a.text
		}
	}
	for _, id := range order {
		text := cut(visible(messages[id]), maxLineChars)
		if more[id] > 0 {
			text += fmt.Sprintf(" (and %d more)", more[id])
		}
		title := workflowValue("effectonce: " + cut(visible(id.invariant), maxInlineChars))
		fmt.Fprintf(to, "::error %stitle=%s::%s\n", workflowPlace(id.source), title, workflowMessage(text))
	}
}

// annotation is a confirmed finding, as the terminal has numbered it.
type annotation struct {
	reason    checker.Reason
	text, fix string
}

func annotationsOf(r *checker.Report) (all []annotation) {
	previous := 0
	for _, f := range r.NumberedFindings() {
		if f.Number == previous || f.Evidence == nil || f.Result == checker.RowPartial {
			continue
		}
		previous = f.Number
		for _, reason := range f.Evidence.Reasons {
			a := annotation{reason: reason, text: sentence(&reason)}
			if f.Title() != "" {
				a.fix = cmp.Or(reason.Advice, f.Fix)
				a.text = fmt.Sprintf("%d) %s. %s", f.Number, f.Title(), a.text)
			}
			all = append(all, a)
		}
	}
	return all
}

// annotateSkips prints a workflow command for each skipped test. It is an error if the rules forbid skips, and else a warning.
func (r *result) annotateSkips(to io.Writer) {
	level := "warning"
	if len(r.forbiddenSkips) > 0 {
		level = "error"
	}
	for _, s := range r.skips.tests {
		text := cut(visible(s.name()+": "+s.Reason), maxLineChars)
		fmt.Fprintf(to, "::%s title=%s::%s\n", level, workflowValue("effectonce: skipped"), workflowMessage(text))
	}
}

// workflowPlace returns the parameters that put an annotation on a line such as "billing/charge.go:17"; empty: that is no line.
func workflowPlace(source string) string {
	colon := strings.LastIndex(source, ":")
	line, err := strconv.Atoi(source[colon+1:])
	if colon < 1 || err != nil || line < 1 {
		return ""
	}
	return fmt.Sprintf("file=%s,line=%d,", workflowValue(cut(source[:colon], maxLineChars)), line)
}

// violations lists the reports with a violation, those of single shards instead of their sum.
func (r *result) violations() (all []*row) {
	for i := range r.rows {
		w := &r.rows[i]
		if len(w.failed) == 0 {
			all = append(all, w)
		}
		for j := range w.failed {
			all = append(all, &w.failed[j])
		}
	}
	return all
}

func sentence(r *checker.Reason) string {
	return cmp.Or(r.Sentence, r.Statement)
}

// plainName names the test, or else the store.
func (w *row) plainName() string {
	name := cmp.Or(w.report.Test, w.report.Store)
	if w.report.Shard != "" {
		name += ", shard " + w.report.Shard
	}
	return name
}

// workflowMessage escapes the text of a workflow command, and workflowValue that of its title. GitHub turns the escapes back.
func workflowMessage(s string) string {
	return strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A").Replace(s)
}

func workflowValue(s string) string {
	return strings.NewReplacer(":", "%3A", ",", "%2C").Replace(workflowMessage(s))
}
