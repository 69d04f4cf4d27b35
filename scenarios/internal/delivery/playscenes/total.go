package playscenes

import (
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Begin starts to count.
func (s *Series) Begin() {
	now := time.Now()
	s.started, s.told, s.plans = now, now, map[string]bool{}
	s.report = checker.Report{
		Schema: checker.Schema, Store: s.Name, Scenario: string(s.Tier), Seed: s.Config.Seed, Verdict: checker.Pass, Reached: map[string]int{},
	}
}

// WaitsFor tells how long one plan may wait, and for what. It says why nothing seems to happen if that is long.
func (s *Series) WaitsFor(d time.Duration, why string) {
	if s.slowest, s.why = d, why; s.Config.Progress != nil && d >= longPlan {
		s.Config.Progress(fmt.Sprintf("%s: this test takes about %v, because it waits until %s", s.Name, 8*d, why))
	}
}

// Inconclusive is the report of a test that cannot go on.
func (s *Series) Inconclusive(limit string) checker.Report {
	r := s.report
	r.Verdict, r.Limit = checker.Inconclusive, limit
	return r
}

// longPlan is one whose scenes take minutes.
const longPlan = 5 * time.Second

// Add counts what a plan has shown.
func (s *Series) Add(o *Outcome) {
	s.plans[o.Report.Plan] = true
	s.report.Counts.Plans += o.Report.Counts.Plans
	s.report.Counts.Distinct = len(s.plans)
	s.count(o)
	if o.Report.Verdict == checker.Inconclusive && s.report.Verdict == checker.Pass {
		s.report.Verdict, s.report.Limit = checker.Inconclusive, o.Report.Limit // another plan may still find a violation
	}
	if o.passed() && !o.Missed && !o.Scene.Random && !slices.Contains(s.report.HandWritten, o.Scene.Title) {
		s.report.HandWritten = append(s.report.HandWritten, o.Scene.Title)
	}
}

// count adds the messages and faults of a plan or a schedule. A fault that a retry hid does not count.
func (s *Series) count(o *Outcome) {
	counts := o.Report.Counts
	counts.Plans, counts.Distinct = 0, 0
	for _, e := range o.Log.Events {
		if e.What == model.Retried {
			counts.Faults--
		} else if e.What.IsFault() && e.Message > 0 {
			counts.Faults++
		}
	}
	s.report.Counts.Add(counts)
	s.report.Effects.Add(o.Report.Effects)
	if o.Doubtful && o.Scene.Random {
		s.doubtful++
	}
	for _, gap := range o.Report.Gaps {
		if !slices.Contains(s.report.Gaps, gap) {
			s.report.Gaps = append(s.report.Gaps, gap)
		}
	}
}

func (s *Series) pass() checker.Report {
	r := s.report
	if r.Search != nil && search.Gap(r.Search) != "" {
		r.Gaps = append(r.Gaps, search.Gap(r.Search))
	}
	if s.noRandom {
		r.Gaps = append(r.Gaps, fmt.Sprintf("no random plans ran, because they would wait until %s; set Plans or Duration to run some", s.why))
	}
	if s.doubtful > 0 {
		r.Gaps = append(r.Gaps, fmt.Sprintf("%d drawn plans or schedules, in which the kit held a worker for longer than its lease without meaning to, so that a repeat was forgiven", s.doubtful))
	}
	r.Gaps = append(r.Gaps, s.Gaps...)
	if s.Config.Shard.Of > 0 {
		for text := range s.plans {
			r.PlanHashes = append(r.PlanHashes, plan.HashText(0, text))
		}
	}
	return r
}

// Failure is the report of a failed plan; nil: none failed.
func (s *Series) Failure(o *Outcome) checker.Report {
	if o == nil {
		return checker.Report{}
	}
	r := o.Report
	r.Counts.Plans, r.Counts.Distinct, r.Also, r.Kept = s.report.Counts.Plans, len(s.plans), s.also, o.Scene.KeptIn
	return r
}

// tellEvery is the time between two lines of progress.
const tellEvery = 10 * time.Second

// tell shows that a long run lives.
func (s *Series) tell() {
	if s.Config.Progress == nil || s.Config.LongRun() == 0 || time.Since(s.told) < tellEvery {
		return
	}
	s.told = time.Now()
	s.Config.Progress(fmt.Sprintf("%s: %v, %d plans, %d deliveries, no violation", s.Name, time.Since(s.started).Round(time.Second), s.report.Counts.Plans, s.report.Counts.Operations))
}
