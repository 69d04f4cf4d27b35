package playscenes

import (
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
)

// Begin starts to count. It says why nothing seems to happen if plans take long.
func (s *Series) Begin() {
	now := time.Now()
	s.started, s.told, s.plans = now, now, map[string]bool{}
	s.report = checker.Report{
		Schema: checker.Schema, Store: s.Name, Scenario: string(s.Tier), Seed: s.Config.Seed, Verdict: checker.Pass, Reached: map[string]int{},
	}
	if s.Config.Progress != nil && s.Slowest >= longPlan {
		s.Config.Progress(fmt.Sprintf("%s: this test takes about %v, because it waits until %s", s.Name, 4*s.Slowest, s.Why))
	}
}

// longPlan is one whose scenes take minutes.
const longPlan = 5 * time.Second

// Add counts what a plan has shown.
func (s *Series) Add(o *Outcome) {
	s.plans[o.Report.Plan] = true
	s.report.Counts.Add(o.Report.Counts)
	s.report.Counts.Distinct = len(s.plans)
	s.report.Effects.Add(o.Report.Effects)
	for _, e := range o.Log.Events {
		switch e.What {
		case model.WorkerCrashed, model.ContextEnded, model.LostRequest, model.LostReply, model.LostLastReply, model.EffectFails, model.StandsBefore, model.StandsAfter,
			model.SessionOver, model.RefusedCommit, model.UnseenCommit, model.OffsetsReset, model.BrokerDisturbed:
			if e.Message > 0 {
				s.report.Counts.Faults++
			}
		}
	}
	if o.Report.Verdict == checker.Inconclusive && s.report.Verdict == checker.Pass {
		s.report.Verdict, s.report.Limit = checker.Inconclusive, o.Report.Limit // another plan may still find a violation
	}
	if o.Report.Verdict == checker.Pass && !o.Scene.Random && !slices.Contains(s.report.HandWritten, o.Scene.Title) {
		s.report.HandWritten = append(s.report.HandWritten, o.Scene.Title)
	}
}

func (s *Series) pass() checker.Report {
	r := s.report
	if s.noRandom {
		r.Gaps = append(r.Gaps, fmt.Sprintf("no random plans ran, because they would wait until %s; set Plans or Duration to run some", s.Why))
	}
	if s.doubtful > 0 {
		r.Gaps = append(r.Gaps, fmt.Sprintf("this machine was so busy that %d of the situations may have hidden a mistake; run the test again while less is running", s.doubtful))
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
