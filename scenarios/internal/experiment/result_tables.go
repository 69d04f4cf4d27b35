package experiment

import (
	"fmt"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
)

// String returns the result as tables, with the published figures beside it.
func (e Experiment) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "delivery experiment on %s: %s messages in each row, %s of deliveries crash before the effect; seed %d, %v\n\n",
		e.Store, thousands(e.Messages), percent(rateOfCrashes), e.Seed, e.Took.Round(time.Millisecond))
	fmt.Fprintf(&b, "%s of acknowledgements lost, at most one of each message\n", percent(rateOfLostAcks))
	b.WriteString(rowsText(e.Rows))
	fmt.Fprintf(&b, "\n%s of acknowledgements lost, each drawn separately: about p/(1-p) x N duplicates\n", percent(rateOfLostAcks))
	b.WriteString(rowsText(e.Independent))
	b.WriteString("\nduplicates against lost acknowledgements\n")
	b.WriteString(e.curveText())
	for _, w := range e.Wrong() {
		fmt.Fprintf(&b, "\nWRONG: %s\n", w)
	}
	return b.String()
}

func rowsText(rows []Row) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "  semantics\tprocessed\tduplicated\tlost\tfinal balance\texactly once?\treference, for %s\tacks lost (5 sigma)\tcrashes (5 sigma)\n", thousands(publishedMessages))
	for i := range rows {
		r := &rows[i]
		compare := "-"
		if d, known := publishedRowOf(r.Semantics); known {
			compare = fmt.Sprintf("%s / %s / %s / %s / %s", thousands(d.processed), thousands(d.duplicated), thousands(d.lost), thousands(int(d.balance)), yes(d.exactlyOnce))
		}
		fmt.Fprintf(w, "  %s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", r.Semantics, thousands(r.Processed), thousands(r.Duplicated), thousands(r.Lost),
			thousands(int(r.Balance)), yes(r.ExactlyOnce), compare, inRange(r.AcksLost, r.AcksRange), inRange(r.Crashes, r.CrashRange))
	}
	w.Flush()
	return b.String()
}

func (e *Experiment) curveText() string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "  acks lost\tno idempotency\tp x N\t5 sigma\tidempotent\tno idempotency, for %s\treference\n", thousands(publishedMessages))
	for i := 0; i+1 < len(e.Curve); i += 2 {
		bare, exact := &e.Curve[i], &e.Curve[i+1]
		compare := "-"
		if d, about, known := publishedDuplicates(bare.AckLoss); known {
			if compare = thousands(d); about {
				compare = "about " + compare
			}
		}
		fmt.Fprintf(w, "  %s\t%s\t%s\t%s to %s\t%s\t%s\t%s\n", percent(bare.AckLoss), thousands(bare.Duplicated), thousands(int(bare.AckLoss*float64(e.Messages)+0.5)),
			thousands(bare.AcksRange[0]), thousands(bare.AcksRange[1]), thousands(exact.Duplicated), thousands(int(e.scaled(bare)+0.5)), compare)
	}
	w.Flush()
	return b.String()
}

// scaled returns how many duplicates a row would have with as many messages as the published experiment.
func (e *Experiment) scaled(r *Row) float64 {
	return float64(r.Duplicated) * publishedMessages / float64(e.Messages)
}

func inRange(n int, r [2]int) string {
	if r == [2]int{} && n == 0 {
		return "-"
	}
	return fmt.Sprintf("%s (%s to %s)", thousands(n), thousands(r[0]), thousands(r[1]))
}

func yes(is bool) string {
	if is {
		return "yes"
	}
	return "no"
}

// percent prints a rate, such as 0.05 as "5 %".
func percent(rate float64) string { return strconv.FormatFloat(100*rate, 'g', 4, 64) + " %" }

// thousands prints a number with commas, such as 20,000.
func thousands(n int) string {
	s := strconv.Itoa(n)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}
