package checker

import (
	"fmt"

	"github.com/effectonce/effectonce/checker/wording"
)

// Overtakings counts the races between one call of a store and a rival that makes up to four whole calls meanwhile. On a server the
// call stands between two of its requests. In the test's process both workers begin in lockstep.
type Overtakings struct {
	Races int `json:"races"`
	// Why says what kept further races from running. It is empty if all have run.
	Why string `json:"why,omitempty"`
	_   struct{}
}

func (o *Overtakings) String() string {
	text := fmt.Sprintf("%d %s of one call with a rival's sequence of calls", o.Races, wording.Plural(o.Races, "race"))
	if o.Why != "" {
		text += "; not the others, because " + o.Why
	}
	return text
}

// racedOvertakings requires that all of these races ran. If none was begun, either the pair search has the shortfall, or the report is
// of an older release.
func (r *Report) racedOvertakings() []Shortfall {
	if r.Overtakings == nil || r.Overtakings.Why == "" {
		return nil
	}
	return r.shortfallOf(r.kindOf(r.Overtakings.Why), "some races with a rival's whole delivery did not run, because %s", r.Overtakings.Why)
}
