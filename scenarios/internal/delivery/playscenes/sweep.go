package playscenes

import (
	"cmp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Place is a request or an effect on a path; see package [rows].
type Place struct {
	Name   string // in a title; no other place of the test has it
	Words  string // in a step, such as "request=2"
	Number int    // among the requests or the effects of its path, from 1
	Need   Need

	IsEffect bool
	IsCall   bool // the effect may be a request to a provider

	// The rest is for a request.
	Errors        []instance.ServerError
	WhyNoTimeout  string // see [instance.Stop.WhyNoTimeout]
	InTransaction bool   // of an SQL server, before or after the request
	OnFile        bool
	IsLast        bool
}

// Sweep makes the scenes of one path: each fault of [rows.All] at each place.
type Sweep struct {
	Places []Place
	// SkipsVariants is for slow plans; see [rows.Fault].
	SkipsVariants bool
	// HasDeadlines says that each delivery has a context of its own, which a caller's deadline can end.
	HasDeadlines bool
	// ReadsAhead says that a worker may take a second message while it handles one. Its Scene then knows [rows.Fault.HoldsSecond].
	ReadsAhead bool
	// Scene returns the scene with a title. words are those of the fault and its place, for a step.
	Scene func(title, words string, f rows.Fault, at Place) Scene
	// Skips reports whether the fault is no question for this code, such as the end of a lease that it lacks. It may be nil.
	Skips func(rows.Fault, Place) bool
	// WhyNot returns why the kit cannot bring the fault to the place, or "". The fault's row then says so. It may be nil.
	WhyNot func(rows.Fault, Place) string
}

// Scenes returns the scenes row by row, and in each row place by place.
func (s Sweep) Scenes() (scenes []Scene) {
	for _, row := range rows.All() {
		for _, place := range s.Places {
			for _, f := range row.Faults {
				f.Tag = cmp.Or(f.Tag, row.Tags[0])
				if place.allows(f) && !s.skips(f, place) {
					scenes = append(scenes, s.scenesOf(f, place)...)
				}
			}
		}
	}
	return scenes
}

func (s Sweep) skips(f rows.Fault, at Place) bool {
	if f.IsVariant && s.SkipsVariants {
		return true
	}
	if f.IsDeadline() && !s.HasDeadlines {
		return true
	}
	if f.HoldsSecond && !s.ReadsAhead {
		return true
	}
	return s.Skips != nil && s.Skips(f, at)
}

// allows reports whether any code can meet the fault at such a place.
func (p Place) allows(f rows.Fault) bool {
	isOfNetwork := f.Name == plan.RequestLost || f.Name == plan.ReplyLost || f.Name == plan.Outage
	switch {
	case f.At.IsAtEffect() != p.IsEffect, isOfNetwork && p.OnFile:
		return false
	case f.At == rows.InCall, f.Name == plan.EffectReplyLost:
		return p.IsCall
	case f.Name == plan.ServerError && f.TimesOut:
		return slices.ContainsFunc(p.Errors, func(e instance.ServerError) bool { return e.MayBeTimeout })
	case f.IsAboutRetries(): // a driver repeats no request of a transaction
		return !p.InTransaction
	case f.Name == plan.Stall && f.At == rows.AfterReply:
		return !p.IsLast
	}
	return true
}

func (s Sweep) scenesOf(f rows.Fault, place Place) (scenes []Scene) {
	targets := place.Targets(f.Name)
	if f.TimesOut { // the code cannot tell at which statement of its request that has happened
		targets = targets[:1]
	}
	for _, target := range targets {
		title := strings.Replace(f.Title, "{place}", target.Name, 1)
		if place.OnFile {
			title = inWordsOfFile(title)
		}
		words := "fault=" + string(f.Name) + " " + target.Words
		if f.TimesOut {
			words += " deadline=passed"
		}
		scene := s.Scene(title, words, f, target)
		scene.Tag = cmp.Or(scene.Tag, f.Tag)
		scene.place = place.Name
		scene.moment = f.At
		if s.WhyNot != nil {
			scene.unreachable = s.WhyNot(f, place)
		}
		if f.Tag == rows.Timeouts {
			scene.moment = rows.WithTimeout
			scene.unreachable = cmp.Or(scene.unreachable, place.WhyNoTimeout)
		}
		scenes = append(scenes, scene)
	}
	return scenes
}

func inWordsOfFile(title string) string {
	return strings.NewReplacer("the server failed", "the disk was full at", "a serialization failure hit", "the file was locked or full at").Replace(title)
}

// Targets returns where a fault can hit the place. For a server error, that is each statement of the request that a real server
// can fail in this way.
func (p Place) Targets(f plan.Fault) (targets []Place) {
	if !f.IsError() {
		return []Place{p}
	}
	for _, e := range p.Errors {
		if e.Fault != f {
			continue
		}
		target := p
		target.Name += e.Where()
		target.Words += e.Words()
		if e.MayBeSkipped {
			target.Need = Optional
		}
		targets = append(targets, target)
	}
	return targets
}

// WordsOf returns the words of a step for a moment of a delivery.
func WordsOf(m rows.Moment) string {
	return map[rows.Moment]string{
		rows.BeforeEffect: " point=before-effect",
		rows.InCall:       " point=after-effect when=during",
		rows.AfterEffect:  " point=after-effect",
		rows.AfterReply:   " when=after",
	}[m]
}

// playable returns the scenes that the kit can play.
func playable(scenes []Scene) []Scene {
	return slices.DeleteFunc(slices.Clone(scenes), func(s Scene) bool { return s.unreachable != "" })
}
