package tell

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/effectonce/effectonce/checker/wording"
)

// This file draws the steps of each kind of test: one row for each step, and one column for each worker.

// row is one step.
type row struct {
	at          string
	worker      int // 0: the step concerns all workers
	source      string
	text        string
	isEvidence  bool
	mustBeShown bool
}

// A row has one step, so its text may run from its worker's column to the right edge.
const (
	margin         = "   "
	leastTimeWidth = 8
	columnWidth    = 24 // from one worker to the next, at most
	usualTextWidth = 48 // of the last worker, if the columns can move that close
	leastTextWidth = 24
)

// maxShownRows bounds the picture of a failure. Its middle is left out, where a message comes again and again.
const maxShownRows = 48

// glue is a space at which no line breaks. No text has it.
const glue = "\x00"

func unbroken(text string) string { return strings.ReplaceAll(text, " ", glue) }

// columns has the widths of a picture.
type columns struct{ time, source, worker int }

// start returns where the texts of a worker begin.
func (c columns) start(worker int) int {
	return len(margin) + len(wording.EvidenceMark) + c.time + len("  ") + c.source + max(0, worker-1)*c.worker
}

// fileOf returns the file of a line such as "billing/charge.go:17".
func fileOf(source string) string { return source[:max(0, strings.LastIndex(source, ":"))] }

// withShortSources leaves only the number of each line if all are in one file, and returns that file's name.
func withShortSources(rows []row) (file string) {
	var files []string
	for _, r := range rows {
		if r.source != "" {
			files = wording.AppendNew(files, fileOf(r.source))
		}
	}
	if len(files) == 1 {
		file = wording.ShortSource(files[0])
	}
	for i := range rows {
		rows[i].source = strings.TrimPrefix(wording.ShortSource(rows[i].source), file)
	}
	return file
}

func drawRows(b *strings.Builder, rows []row, who string) {
	file := withShortSources(rows)
	c := columns{time: leastTimeWidth}
	var workers []int
	for _, r := range rows {
		c.time = max(c.time, utf8.RuneCountInString(r.at))
		if r.source != "" {
			c.source = max(c.source, utf8.RuneCountInString(r.source)+len("  "))
		}
		if r.worker > 0 && !slices.Contains(workers, r.worker) {
			workers = append(workers, r.worker)
		}
	}
	slices.Sort(workers)
	room := (wording.Width - c.start(1) - usualTextWidth) / max(1, len(workers)-1)
	c.worker = max(len(who+" 10 "), min(columnWidth, room))

	head := strings.Repeat(" ", c.start(1))
	for _, worker := range workers {
		head += fmt.Sprintf("%-*s", c.worker, fmt.Sprint(who, " ", worker))
	}
	head = strings.TrimRight(head, " ")
	if file != "" {
		head += "   (lines of " + file + ")"
	}
	b.WriteString(head + "\n")
	for _, r := range withoutMiddle(rows) {
		c.draw(b, r, slices.Index(workers, r.worker)+1)
	}
}

func withoutMiddle(rows []row) (shown []row) {
	gap := row{at: "…", text: "(report.html has the steps in between)"}
	for i, r := range rows {
		isInMiddle := i >= maxShownRows/2 && i < len(rows)-maxShownRows/2
		switch {
		case !isInMiddle || r.mustBeShown:
			shown = append(shown, r)
		case shown[len(shown)-1] != gap:
			shown = append(shown, gap)
		}
	}
	return shown
}

// draw writes one row. A longer text continues below.
func (c columns) draw(b *strings.Builder, r row, column int) {
	mark := " "
	if r.isEvidence {
		mark = wording.EvidenceMark
	}
	left := fmt.Sprintf("%s%s%*s  %s", margin, mark, c.time, r.at, r.source)
	const hanging = 2
	start := c.start(column)
	for i, line := range wording.Wrap(r.text, max(leastTextWidth, wording.Width-start-hanging)) {
		fmt.Fprintf(b, "%-*s%s\n", start+hanging*min(i, 1), left, strings.ReplaceAll(line, glue, " "))
		left = ""
	}
}

// drawRemark writes a line below the rows.
func drawRemark(b *strings.Builder, text string) {
	b.WriteString(wording.Paragraph(margin+"  ", text))
}
