package main

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
)

func TestShardsClaimOnlyTheBoundThatAllCompleted(t *testing.T) {
	shard := func(preemptions int) input {
		r := handled("TestOrders", "handler")
		r.Search = &checker.Search{
			Workers: 2, Starts: 1, Why: "time",
			Completed:  &checker.SearchBound{Preemptions: preemptions, Faults: 1, Schedules: 10 * preemptions},
			Unfinished: &checker.SearchBound{Preemptions: preemptions + 1, Faults: 1, Schedules: 3},
		}
		return input{report: r}
	}
	for _, c := range []struct {
		first  input
		want   string
		uneven bool
	}{
		{shard(1), "all 20 schedules with 2 workers, 1 preemption, 1 fault, from 1 start state; only 6 of", false},
		{shard(2), "all 10 schedules with 2 workers, 1 preemption, 1 fault, from 1 start state; only 23 of", true},
		{input{report: handled("TestOrders", "handler")}, "no bound was completed", true},
	} {
		result := new(policy).judge([]input{merge([]input{c.first, shard(1)})}, skips{})
		if text := result.summary(forMarkdown).markdown(); !strings.Contains(text, c.want) || strings.Contains(text, unevenSearch) != c.uneven {
			t.Errorf("want %q:\n%s", c.want, text)
		}
	}
}

func TestFaultlessBoundNeedsEveryShard(t *testing.T) {
	with := input{report: passed("shop")}
	without := with
	with.report.Search, without.report.Search = &checker.Search{Faultless: &checker.SearchBound{Preemptions: 2, Schedules: 4}}, &checker.Search{}
	if got := merge([]input{with, with}).report.Search.Faultless; got == nil || got.Schedules != 8 {
		t.Errorf("got %+v, want 8 schedules", got)
	}
	if got := merge([]input{with, without}).report.Search.Faultless; got != nil {
		t.Errorf("got %+v, although a shard did not complete it", got)
	}
}
