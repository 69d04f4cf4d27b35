package checker

import "fmt"

// Search says which orders of two workers' requests a run has enumerated.
type Search struct {
	Workers int `json:"workers"`
	Starts  int `json:"start_states"`
	// Completed is the largest bound within which every schedule ran; nil: there is none. A shard has its own part of it.
	Completed *SearchBound `json:"completed,omitempty"`
	// Faultless is a completed bound without faults, which may have more preemptions.
	Faultless *SearchBound `json:"faultless,omitempty"`
	// Unfinished is the next bound, with the schedules of it that ran; nil: none was begun. Why says what ended it.
	Unfinished *SearchBound `json:"unfinished,omitempty"`
	Why        string       `json:"why,omitempty"`
}

// SearchBound limits a schedule. A preemption is a switch away from a worker that could go on.
type SearchBound struct {
	Preemptions int `json:"preemptions"`
	Faults      int `json:"faults"`
	Schedules   int `json:"schedules"`
}

// String states the bound that was completed, and the one that was not.
func (s *Search) String() string {
	text := "no bound was completed"
	if b := s.Completed; b != nil {
		text = fmt.Sprintf("all %d schedules with %d workers, %s, from %d start %s", b.Schedules, s.Workers, b.limits(), s.Starts, plural(s.Starts, "state"))
		if f := s.Faultless; f != nil && f.Preemptions > b.Preemptions {
			text += fmt.Sprintf("; all %d with %s", f.Schedules, f.limits())
		}
	}
	if b := s.Unfinished; b != nil && b.Schedules == 0 {
		text += fmt.Sprintf("; not those with %s, because %s", b.limits(), s.Why)
	} else if b != nil {
		text += fmt.Sprintf("; only %d of those with %s, because %s", b.Schedules, b.limits(), s.Why)
	}
	return text
}

func (b *SearchBound) limits() string {
	return fmt.Sprintf("%d %s, %d %s", b.Preemptions, plural(b.Preemptions, "preemption"), b.Faults, plural(b.Faults, "fault"))
}
