package playscenes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file decides whether a row has earned its "once". A scene counts only if its log shows that the fault has hit its place.

// sceneCount is how the scenes of one row have ended.
type sceneCount struct {
	passed, missed, open, hidden int
	hiddenVerdict                string
	firstMissed                  string   // its title
	faults                       []string // the tags of the scenes that have passed
	places                       []string // that those scenes have hit
	ruledOut                     []Scene  // each with its reason in unreachable
	hit                          map[momentOfPlace]bool
}

type momentOfPlace struct {
	moment rows.Moment
	place  string
}

func (c *sceneCount) all() int { return c.passed + c.missed + c.open + c.hidden }

func (s *Series) countScenes(tags []rows.Tag) *sceneCount {
	c := &sceneCount{hit: map[momentOfPlace]bool{}}
	for _, tag := range tags {
		for _, scene := range s.tally.scenes {
			if scene.Tag == tag {
				s.countScene(c, scene)
			}
		}
	}
	return c
}

func (s *Series) countScene(c *sceneCount, scene Scene) {
	scene.unreachable = cmp.Or(scene.unreachable, s.ruledOut[scene.Title])
	switch {
	case slices.Contains(s.report.HandWritten, scene.Title):
		c.passed++
		c.faults = AppendNew(c.faults, string(scene.Tag))
		if scene.place != "" {
			c.places = AppendNew(c.places, scene.place)
			c.hit[momentOfPlace{scene.moment, scene.place}] = true
		}
	case s.tally.hidden[scene.Title] != "":
		c.hidden++
		c.hiddenVerdict = s.tally.hidden[scene.Title]
	case scene.unreachable != "":
		c.ruledOut = append(c.ruledOut, scene)
	case !slices.Contains(s.report.NotReached, scene.Title):
		c.open++
	case scene.place != "" && scene.need != Required && s.neverFired[scene.Title]:
		// A request that does not recur on its path is no place.
	default:
		c.missed++
		c.firstMissed = cmp.Or(c.firstMissed, scene.Title)
	}
}

// unreached has a remark for each reason why no fault of the row has met some place at some moment.
func (c *sceneCount) unreached() (remarks []string) {
	var reasons []string
	moments := map[string][]string{} // by reason
	for _, scene := range c.ruledOut {
		if scene.place != "" && scene.unreachable != rows.NoCall && !c.hit[momentOfPlace{scene.moment, scene.place}] {
			reasons = AppendNew(reasons, scene.unreachable)
			moments[scene.unreachable] = AppendNew(moments[scene.unreachable], string(scene.moment))
		}
	}
	for _, reason := range reasons {
		moment := moments[reason][0]
		if len(moments[reason]) > 1 {
			moment = "at the steps"
		}
		remarks = append(remarks, fmt.Sprintf("not tried %s where %s", moment, reason))
	}
	return remarks
}

// resultOf says whether a cause was tried without harm.
func (s *Series) resultOf(row rows.Row, r *checker.Report) checker.Row {
	c := s.countScenes(row.Tags)
	result := checker.Row{When: row.When, Result: checker.RowPartial}
	search := s.report.Search
	lacksLaterSearch := s.OtherTier != "" && r.Verdict != checker.Pass // only a loop that has passed gets it
	needsSearch := search != nil || (s.OfHandler && !s.InProcess) || lacksLaterSearch
	switch {
	case c.hidden > 0:
		result.Why = fmt.Sprintf("%s in %d of %d cases, which the bug of a red row may explain", c.hiddenVerdict, c.hidden, c.all())
	case s.Untried[row.Cause] != "":
		result.Result = checker.RowNotTried
		result.Why = s.Untried[row.Cause]
	case c.passed == 0 && (row.Cause != model.Race || search == nil):
		result.Result = checker.RowNotTried
		result.Why = s.whyNotTried(row.Cause, c, r)
	case c.open > 0:
		result.Why = fmt.Sprintf("%d of %d cases have no result", c.open, c.all())
	case s.report.Scope == nil && r.Verdict != checker.Pass:
		result.Why = "the run ended early"
	case c.missed > 0:
		result.Why = fmt.Sprintf("the kit could not bring about %d of %d cases, such as: %s", c.missed, c.all(), c.firstMissed)
	case row.Cause == model.Race && needsSearch && !hasSearchedRaces(search):
		result.Why = "the search of schedules did not finish"
	case s.lacksTakeover(row.Cause):
		result.Result = checker.RowNotTried
		result.Why = "the claim did not end in the test, so no other worker took over"
	default:
		return s.harmless(row, c)
	}
	for _, remark := range s.tally.aside[row.Cause].remarks() {
		result.Why += "; " + remark
	}
	return result
}

// harmless returns the row of a cause whose scenes have all passed.
func (s *Series) harmless(row rows.Row, c *sceneCount) checker.Row {
	result := checker.Row{When: row.When, Result: checker.RowOnce, Places: len(c.places), Repeats: s.tally.repeats[row.Cause]}
	if result.Repeats > 0 {
		result.Cell = rows.Cell(model.Doubled, []model.Cause{row.Cause})
	}
	if s.Config.MayRepeat || s.Tier == plan.Relay {
		result.Result = checker.RowAtLeastOnce
	}
	if len(row.Tags) > 1 {
		result.Faults = c.faults
	}
	remarks := slices.Concat(s.tally.aside[row.Cause].remarks(), c.unreached(), s.Conditions[row.Cause])
	if remark := s.report.Search.Remark(); row.Cause == model.Race && remark != "" {
		remarks = append(remarks, remark)
	}
	result.Why = strings.Join(remarks, "; ")
	return result
}

// hasSearchedRaces reports whether a search has completed two preemptions. It may be nil.
func hasSearchedRaces(search *checker.Search) bool {
	if search == nil {
		return false
	}
	return search.Faultless != nil || (search.Completed != nil && search.Completed.Preemptions >= 2)
}

func (s *Series) whyNotTried(cause model.Cause, c *sceneCount, r *checker.Report) string {
	switch {
	case c.missed > 0:
		return "the kit could not make that happen"
	case cause == model.StoreError && s.InProcess:
		return "the kit sees no server"
	case c.open > 0, s.report.Scope == nil && r.Verdict != checker.Pass:
		return "this run did not get to it"
	case len(c.ruledOut) > 0:
		return c.ruledOut[0].unreachable
	}
	return "the kit does not try that in this kind of test"
}

// MostLoggedAttempts is how many attempts at one message the log of a loop or a relay shows. Beyond that the code goes round in circles.
const MostLoggedAttempts = 8

// deadLetters counts the messages that the code has put aside. That is no harm, but such a message may have had no effect.
type deadLetters struct{ messages, fewestFailures int }

func putsAside(e deliverylog.Event) bool {
	return e.What == deliverylog.MessageAside || e.What == deliverylog.EndsElsewhere
}

// with adds those of a log. A message that can never work belongs there, so it does not count.
func (d deadLetters) with(l *deliverylog.Log) deadLetters {
	failures := map[int]int{} // by message
	isCounted := map[int]bool{}
	for _, e := range l.Events {
		switch {
		case e.What == deliverylog.NeverWorks:
			isCounted[e.Message] = true
		case e.What.IsFault():
			failures[e.Message]++
		case putsAside(e) && !isCounted[e.Message]:
			isCounted[e.Message] = true
			failed := max(failures[e.Message], 1) // the fault may have hit another message of its batch
			d.fewestFailures = min(failed, cmp.Or(d.fewestFailures, failed))
			d.messages++
		}
	}
	return d
}

func (d deadLetters) remarks() []string {
	switch {
	case d.messages == 0:
		return nil
	case d.fewestFailures >= MostLoggedAttempts:
		return []string{fmt.Sprintf("%d put aside after many failures", d.messages)}
	case d.fewestFailures == 1:
		return []string{fmt.Sprintf("%d put aside, one of them after a single failure", d.messages)}
	}
	return []string{fmt.Sprintf("%d put aside, one of them after %d failures", d.messages, d.fewestFailures)}
}
