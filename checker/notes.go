package checker

import (
	"fmt"
	"slices"
)

// Note is a sentence of a running test with its kind. The kit chooses by the kind what to print, and which remedy. report.json has
// only the sentences, in fields such as [Report.Doubts].
type Note struct {
	Kind NoteKind
	Text string
	// About names the option that the sentence is about, if any.
	About string
	// Brief is the sentence for the summary of a pass; empty: Text.
	Brief string
	_     struct{}
}

// NoteKind tells sentences apart, whatever their words are. It may be empty. Only the value WorkMissing is promised to stay.
type NoteKind string

// WorkMissing is the kind of a shortfall that more time, or more tiers, would remove.
const WorkMissing NoteKind = "work missing"

// KindOf returns the kind of one of the report's shortfalls.
func (r *Report) KindOf(s Shortfall) NoteKind {
	if s.Tier != "" {
		return WorkMissing
	}
	return r.kindOf(s.What)
}

func (r *Report) shortfallOf(kind NoteKind, format string, args ...any) []Shortfall {
	return r.shortfallFrom(Note{Kind: kind, Text: fmt.Sprintf(format, args...)})
}

// shortfallFrom keeps the note out of the Shortfall, so that a stored one equals that of its run.
func (r *Report) shortfallFrom(n Note) []Shortfall {
	if !slices.Contains(r.Notes, n) {
		r.Notes = append(slices.Clip(r.Notes), n)
	}
	return []Shortfall{{What: n.Text}}
}

// kindOf returns the kind that a sentence of the report got where it was made.
func (r *Report) kindOf(sentence string) NoteKind {
	for _, n := range r.Notes {
		if n.Text == sentence {
			return n.Kind
		}
	}
	return ""
}
