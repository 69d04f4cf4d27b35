package checker

// Note is a sentence of a running test with its kind. The kit chooses by the kind what to print, and which remedy. report.json has
// only the sentences, in fields such as [Report.Doubts].
type Note struct {
	Kind NoteKind
	Text string
	// About names the option that the sentence is about, if any.
	About string
	_     struct{}
}

// NoteKind is empty for a sentence that names its own remedy. Only the value WorkMissing is promised to stay.
type NoteKind string

// WorkMissing is the kind of a shortfall that more time, or more tiers, would remove.
const WorkMissing NoteKind = "work missing"

// kindOf returns the kind that a sentence of the report got where it was made.
func (r *Report) kindOf(sentence string) NoteKind {
	for _, n := range r.Notes {
		if n.Text == sentence {
			return n.Kind
		}
	}
	return ""
}
