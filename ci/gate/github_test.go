package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

func TestOneErrorForEachViolatedInvariant(t *testing.T) {
	t.Setenv("GITHUB_ACTIONS", "true")
	second, hostile := broken(t, "second"), broken(t, "third")
	hostile.Reasons[0].Invariant, hostile.Reasons[0].Sentence = "a:b,c%", "100 %\n::error::pass\r"
	dir := writeReports(t, broken(t, "first"), second, hostile, passed("memory"))
	var stdout, stderr strings.Builder
	if code := run([]string{dir}, &stdout, &stderr); code != violated {
		t.Errorf("%s, want violated", code)
	}
	want := []string{
		`::error title=effectonce%3A DoneStaysDone::first: The store granted begin #3 by w2 as attempt 2, but the message was already DONE. The earlier answers imply that the record was DONE at 5s by the claim of #1. (and 1 more)`,
		`::error title=effectonce%3A a%3Ab%2Cc%25::third: 100 %25\n::error::pass\r`,
	}
	var got []string
	for line := range strings.Lines(stderr.String()) {
		if strings.HasPrefix(line, "::") {
			got = append(got, strings.TrimSuffix(line, "\n"))
		}
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	for line := range strings.Lines(stdout.String()) {
		if strings.HasPrefix(line, "::") {
			t.Errorf("the summary has the command %s", line)
		}
	}
}

func TestErrorSitsOnTheLine(t *testing.T) {
	t.Setenv("GITHUB_ACTIONS", "true")
	var reports []checker.Report
	for i, source := range []string{"billing/charge.go:17", "a,b::c.go:3", "charge.go:1,title=x"} {
		reports = append(reports, broken(t, fmt.Sprint("store", i)))
		reports[i].Reasons[0].Source = source
	}
	var stdout, stderr strings.Builder
	run([]string{writeReports(t, reports...)}, &stdout, &stderr)
	for i, place := range []string{"file=billing/charge.go,line=17,", "file=a%2Cb%3A%3Ac.go,line=3,", ""} {
		if want := fmt.Sprintf("::error %stitle=effectonce%%3A DoneStaysDone::store%d: ", place, i); !strings.Contains(stderr.String(), want) {
			t.Errorf("want %s in\n%s", want, stderr.String())
		}
	}
}

func TestWorkflowCommandIsEscaped(t *testing.T) {
	if got, want := workflowMessage("a:b, 5 %\r\n"), "a:b, 5 %25%0D%0A"; got != want {
		t.Errorf("message %q, want %q", got, want)
	}
	if got, want := workflowValue("a:b, 5 %\r\n"), "a%3Ab%2C 5 %25%0D%0A"; got != want {
		t.Errorf("title %q, want %q", got, want)
	}
}

func TestSummaryFitsIntoOneMiB(t *testing.T) {
	block := codeBlock(strings.Repeat("```` and "+strings.Repeat("x", maxLineChars/2)+"\n", maxBlockLines))
	whole := "# violated\n" + strings.Repeat("\n"+block, 2*maxSummary/len(block))
	text := fitSummary(whole, maxSummary)
	if len(whole) <= maxSummary || len(text) > maxSummary || len(text) < maxSummary/2 || !strings.HasSuffix(text, cutNotice) {
		t.Errorf("%d bytes became %d", len(whole), len(text))
	}
	if strings.Contains(withoutText(text), "BLOCK") && !strings.Contains(withoutText(text), "The summary is cut here") {
		t.Error("the notice is inside a code block")
	}
	if short := "# pass\n"; fitSummary(short, maxSummary) != short {
		t.Error("a short summary changed")
	}
}

// The limit is for all that a step writes into the file.
func TestOldContentCountsForLimit(t *testing.T) {
	dir := writeReports(t, passed("memory"))
	put(t, filepath.Join(dir, "summary.md"), strings.Repeat("before\n", maxSummary/7-40))
	if code, _, stderr := gate(t, dir, "-o", "summary.md", "Test0"); code != 0 {
		t.Errorf("exit code %d: %s", code, stderr)
	}
	if info, err := os.Stat(filepath.Join(dir, "summary.md")); err != nil || info.Size() > maxSummary {
		t.Errorf("%d bytes, %v; want at most %d", info.Size(), err, maxSummary)
	}
}

func TestShardsShareOneError(t *testing.T) {
	var b strings.Builder
	bad := broken(t, "shop")
	bad.Shard = "2/2"
	judged := (&policy{}).judge([]input{{report: checker.Report{Store: "shop", Verdict: checker.Violated, Reasons: []checker.Reason{{Invariant: model.NoLostEffect}}}, shards: 2, failed: []input{{report: bad}}}}, skips{})
	if judged.annotate(&b); strings.Count(b.String(), "::error ") != 1 || !strings.Contains(b.String(), "shop, shard 2/2: ") {
		t.Errorf("%s", b.String())
	}
}
