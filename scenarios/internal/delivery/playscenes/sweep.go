package playscenes

import (
	"cmp"
	"strings"

	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Stop is a request or an effect of clean work, and so a place for faults.
type Stop struct {
	Name   string // in a title
	Words  string // in a step, such as "request=2"
	Number int    // from 1
	Need   Need

	IsEffect, InTransaction bool
	Errors                  []instance.ServerError
}

// Row is one fault in the table of a [Sweep].
type Row struct {
	Fault    plan.Fault
	Point    plan.Point
	Title    string          // with {stop} for the name of the stop
	Tag      Tag             // in place of the fault's own
	Steps    string          // in place of those of the sweep
	Then     string          // further steps
	Shows    []Moment        // after the fault
	At       func(Stop) bool // nil: at each stop
	Skip     bool
	Demanded bool
	Optional bool // its steps may lead the code another way than that of clean work
}

// Sweep makes a scene of each fault at each stop.
type Sweep struct {
	Steps string // with {fault} for the fault and its place
	Table []Row
	// New returns a scene whose log has to show the fault.
	New func(title, steps string, f plan.Fault) Scene
}

// TracedIn returns [Sweep.New] for a handler's fault in a delivery of a message. Zero stands for any.
func TracedIn(message, delivery int) func(title, steps string, f plan.Fault) Scene {
	return func(title, steps string, f plan.Fault) Scene {
		return ForHandler(title, steps).Showing(Moment{Message: message, Delivery: delivery, OneOf: instance.Traces(f)})
	}
}

// Over returns the scenes, stop by stop.
func (s Sweep) Over(stops []Stop) (scenes []Scene) {
	for _, stop := range stops {
		for _, row := range s.Table {
			for _, place := range row.placesIn(stop) {
				scenes = append(scenes, s.cell(row, place))
			}
		}
	}
	return scenes
}

// placesIn returns where the row's fault can happen at a stop. For a server error, that is each statement of the request that a
// real server can fail in this way.
func (r Row) placesIn(stop Stop) (places []Stop) {
	if r.Skip || (r.At != nil && !r.At(stop)) {
		return nil
	}
	if r.Fault != plan.ServerError && r.Fault != plan.Conflict {
		return []Stop{stop}
	}
	for _, e := range stop.Errors {
		if e.Fault == r.Fault {
			places = append(places, Stop{Name: stop.Name + e.Where(), Words: stop.Words + e.Words(), Need: stop.Need})
		}
	}
	return places
}

func (s Sweep) cell(row Row, place Stop) Scene {
	fault := strings.TrimSpace("fault=" + string(row.Fault) + " " + place.Words)
	if row.Point != "" {
		fault += " point=" + string(row.Point)
	}
	steps := strings.Replace(cmp.Or(row.Steps, s.Steps), "{fault}", fault, 1) + row.Then
	scene := s.New(strings.Replace(row.Title, "{stop}", place.Name, 1), steps, row.Fault)
	if !row.Optional {
		scene = scene.Needing(place.Need)
	}
	scene.Situation = append(scene.Situation, row.Shows...)
	scene.Tag = cmp.Or(row.Tag, TagOf(row.Fault))
	scene.Demanded = row.Demanded
	return scene
}

// AtEffect is for [Row.At].
func AtEffect(s Stop) bool { return s.IsEffect }

// AtRequest is for [Row.At].
func AtRequest(s Stop) bool { return !s.IsEffect }

// AfterFirst is for [Row.At].
func AfterFirst(s Stop) bool { return s.Number > 1 }
