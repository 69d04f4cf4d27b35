package spec

import (
	"time"

	"github.com/effectonce/effectonce/model"
)

// span is an interval of instants that includes both ends. Under the caller's clock it is a single instant. Under
// the server's clock the kit only knows between which two instants something happened.
type span struct{ from, to model.Instant }

func at(i model.Instant) span { return span{i, i} }

func (s span) add(d time.Duration) span { return span{s.from.Add(d), s.to.Add(d)} }

// anytime is the span of something whose time is unknown.
var anytime = span{model.FirstInstant, model.LastInstant}

// hull returns the smallest span that contains both.
func (s span) hull(t span) span { return span{min(s.from, t.from), max(s.to, t.to)} }

// widen moves both ends outwards by d.
func (s span) widen(d time.Duration) span { return span{s.from.Add(-d), s.to.Add(d)} }

// comparison is the result of comparing instants. It is unclear if the precision or the clock leaves both orders
// possible.
type comparison int

const (
	no comparison = iota
	unclear
	yes
)
