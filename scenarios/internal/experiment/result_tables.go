package experiment

import (
	"fmt"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/effectonce/effectonce/checker/wording"
)

// String returns the result as tables.
func (e Experiment) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "delivery experiment on %s: %s messages in each row, %s of deliveries crash before the effect; seed %d, %v\n\n",
		e.Store, wording.Grouped(e.Messages), percent(rateOfCrashes), e.Seed, e.Took.Round(time.Millisecond))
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
	fmt.Fprintln(w, "  semantics\tprocessed\tduplicated\tlost\tfinal balance\texactly once?\tacks lost (5 sigma)\tcrashes (5 sigma)")
	for i := range rows {
		r := &rows[i]
		fmt.Fprintf(w, "  %s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", r.Semantics, wording.Grouped(r.Processed), wording.Grouped(r.Duplicated), wording.Grouped(r.Lost),
			wording.Grouped(int(r.Balance)), yes(r.ExactlyOnce), inRange(r.AcksLost, r.AcksRange), inRange(r.Crashes, r.CrashRange))
	}
	w.Flush()
	return b.String()
}

func (e *Experiment) curveText() string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "  acks lost\tno idempotency\tp x N\t5 sigma\tidempotent")
	for i := 0; i+1 < len(e.Curve); i += 2 {
		bare, exact := &e.Curve[i], &e.Curve[i+1]
		fmt.Fprintf(w, "  %s\t%s\t%s\t%s to %s\t%s\n", percent(bare.AckLoss), wording.Grouped(bare.Duplicated), wording.Grouped(int(bare.AckLoss*float64(e.Messages)+0.5)),
			wording.Grouped(bare.AcksRange[0]), wording.Grouped(bare.AcksRange[1]), wording.Grouped(exact.Duplicated))
	}
	w.Flush()
	return b.String()
}

func inRange(n int, r [2]int) string {
	if r == [2]int{} && n == 0 {
		return "-"
	}
	return fmt.Sprintf("%s (%s to %s)", wording.Grouped(n), wording.Grouped(r[0]), wording.Grouped(r[1]))
}

func yes(is bool) string {
	if is {
		return "yes"
	}
	return "no"
}

// percent prints a rate, such as 0.05 as "5 %".
func percent(rate float64) string { return strconv.FormatFloat(100*rate, 'g', 4, 64) + " %" }
