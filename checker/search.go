package checker

import (
	"fmt"

	"github.com/effectonce/effectonce/checker/wording"
)

// Search says which orders of two workers' requests a run has enumerated.
type Search struct {
	Workers int `json:"workers"`
	Starts  int `json:"start_states"`
	// Completed is the largest bound within which every schedule ran; nil: there is none. A shard has its own part of it.
	Completed *SearchBound `json:"completed,omitempty"`
	// Faultless is a completed bound without faults, which may have more preemptions.
	Faultless *SearchBound `json:"faultless,omitempty"`
	// WhyNotFaultless says what ended that bound, if it was begun.
	WhyNotFaultless string `json:"why_not_faultless,omitempty"`
	// Main is a bound that was completed from MainStarts of the start states. In those the message is new, done, failed, or crashed
	// before its effect. Main is nil if there are no other start states.
	Main       *SearchBound `json:"main,omitempty"`
	MainStarts int          `json:"main_start_states,omitempty"`
	// Unfinished is the next bound, with the schedules of it that ran; nil: none was begun. Why says what ended it.
	Unfinished *SearchBound `json:"unfinished,omitempty"`
	Why        string       `json:"why,omitempty"`
	// Unsteady names the requests at which some schedule was left out, because they did not come again.
	Unsteady string `json:"unsteady,omitempty"`
}

// SearchBound limits a schedule. A preemption is a switch away from a worker that could go on.
type SearchBound struct {
	Preemptions int `json:"preemptions"`
	Faults      int `json:"faults"`
	Schedules   int `json:"schedules"`
	// Skipped counts the branches that did not run, because one like them had. Each stands for one schedule or more.
	Skipped int `json:"skipped,omitempty"`
}

// String states the bound that was completed, and the one that was not.
func (s *Search) String() string {
	if s.wasSkipped() {
		return "no schedules, because " + s.Why
	}
	text := s.describeCompleted() + s.describeUnfinished()
	if remark := s.Remark(); remark != "" {
		text += "; " + remark
	}
	return text
}

// Remark says at which requests the search has left out schedules. It is empty if there are none, or if s is nil.
func (s *Search) Remark() string {
	if s == nil || s.Unsteady == "" {
		return ""
	}
	return "your requests vary from run to run, so some orders were left out at: " + s.Unsteady
}

// wasSkipped reports whether the search never began, for the reason in Why.
func (s *Search) wasSkipped() bool {
	ranNothing := s.Starts == 0 && s.Completed == nil && s.Unfinished == nil
	return ranNothing && s.Why != ""
}

func (s *Search) describeCompleted() string {
	b := s.Completed
	if b == nil {
		return "no bound was completed"
	}
	text := fmt.Sprintf("all %d schedules%s with %d workers, %s, from %d start %s",
		b.Schedules, b.distinct(), s.Workers, b.limits(), s.Starts, wording.Plural(s.Starts, "state"))
	if f := s.Faultless; f != nil && f.Preemptions > b.Preemptions {
		text += fmt.Sprintf("; all %d%s with %s", f.Schedules, f.distinct(), f.limits())
	}
	return text
}

func (s *Search) describeUnfinished() string {
	b, main := s.Unfinished, s.Main
	switch {
	case b == nil:
		return ""
	case main != nil && main.limits() == b.limits():
		others := "none"
		if b.Schedules > main.Schedules {
			others = fmt.Sprint("only ", b.Schedules-main.Schedules)
		}
		return fmt.Sprintf("; all %d%s with %s, from %d of the %d start states; %s from the others, because %s",
			main.Schedules, main.distinct(), main.limits(), s.MainStarts, s.Starts, others, s.Why)
	case b.Schedules == 0:
		return fmt.Sprintf("; not those with %s, because %s", b.limits(), s.Why)
	}
	return fmt.Sprintf("; only %d of those with %s, because %s", b.Schedules, b.limits(), s.Why)
}

func (b *SearchBound) distinct() string {
	if b.Skipped > 0 {
		return " that differ"
	}
	return ""
}

func (b *SearchBound) covers(least SearchBound) bool {
	return b != nil && b.Preemptions >= least.Preemptions && b.Faults >= least.Faults
}

func (b *SearchBound) limits() string {
	return fmt.Sprintf("%d %s, %d %s", b.Preemptions, wording.Plural(b.Preemptions, "preemption"), b.Faults, wording.Plural(b.Faults, "fault"))
}
