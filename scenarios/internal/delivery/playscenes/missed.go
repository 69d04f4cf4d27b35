package playscenes

import (
	"context"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// This file decides about a scene whose log does not show its situation.

// Need says what follows if the fault of a scene does not fire, and its log has no reason for that.
type Need int

const (
	// Optional is for a place that the code may not have. The pass lists the scene as not checked.
	Optional Need = iota
	// Wanted is for a place that the code has now and then. The scene runs again before it is listed.
	Wanted
	// Required is for a place that all clean work had. If further runs miss it, too, the pass is partial.
	Required
)

// RequiredIf returns [Required] for a place that all clean work had, and otherwise [Wanted].
func RequiredIf(isUsual bool) Need {
	if isUsual {
		return Required
	}
	return Wanted
}

// Needing says what follows if the scene's fault does not fire. The moments that the scene has so far are those of that fault.
func (s Scene) Needing(n Need) Scene {
	s.need = n
	s.fault = slices.Clone(s.Situation)
	return s
}

// Unless adds a reason why code cannot have the scene. It holds if a run misses the situation, and has these moments.
func (s Scene) Unless(reason string, moments ...Moment) Scene {
	s.reasons = append(slices.Clip(s.reasons), Scene{Title: reason, Situation: moments})
	return s
}

func (s Scene) reasonIn(l *deliverylog.Log) string {
	for _, reason := range s.reasons {
		if reason.IsShownBy(l) {
			return reason.Title
		}
	}
	return ""
}

// recordScene lists a scene as passed if one of its runs has shown its situation, and otherwise as not reached.
func (s *Series) recordScene(o *Outcome) {
	r, title := &s.report, o.Scene.Title
	if !o.passed() || o.Scene.Random || slices.Contains(r.HandWritten, title) {
		return
	}
	s.unfired = slices.DeleteFunc(s.unfired, o.Scene.hasTitleOf)
	s.tally.addScenes(o.Scene)
	if o.hiddenVerdict != "" {
		s.tally.hidden[title] = o.hiddenVerdict
		return
	}
	if !o.Missed && !o.Doubtful {
		r.HandWritten = append(r.HandWritten, title)
		o.Scene.noteTag(r)
		r.NotReached = slices.DeleteFunc(r.NotReached, func(missed string) bool { return missed == title })
		return
	}
	r.NotReached = AppendNew(r.NotReached, title)
	s.ruledOut[title] = o.RuledOut
	s.neverFired[title] = o.Unfired
	if o.excused {
		s.excused = append(s.excused, title)
	}
	hasReason := o.RuledOut != "" || o.excused
	if o.Unfired && o.Scene.need != Optional && !hasReason {
		s.unfired = append(s.unfired, o.Scene)
	}
}

// A place that three clean messages had by chance is missed in a few runs, but hardly in a dozen.
const rerunsIfWanted, rerunsIfRequired = 3, 11

// playUnfired gives each fault that has not fired some runs alone.
func (s *Series) playUnfired(ctx context.Context) (*Outcome, error) {
	defer func() { s.unfired = nil }()
	for _, scene := range slices.Clone(s.unfired) {
		reruns := rerunsIfWanted
		if scene.need == Required && len(s.report.Doubts) == 0 {
			reruns = rerunsIfRequired
		}
		for n := 0; n < reruns && slices.ContainsFunc(s.unfired, scene.hasTitleOf); n++ {
			allowed := ReusedWorkers.If(n > 0) // new and used workers may send different requests
			if failed, err := s.playAgain(ctx, scene, allowed); failed != nil || err != nil {
				return failed, err
			}
		}
		if scene.need == Required && slices.ContainsFunc(s.unfired, scene.hasTitleOf) {
			s.doubt(note.UnsteadyRequests, fmt.Sprintf("no run came into the scene %q, although clean messages come to that place. "+
				"Does the code depend on chance, or on something that it keeps from earlier messages?", scene.Title))
		}
	}
	return nil, nil
}

func (s Scene) hasTitleOf(other Scene) bool { return s.Title == other.Title }

func (s *Series) playAgain(ctx context.Context, scene Scene, allowed Shortcuts) (failed *Outcome, err error) {
	o, err := s.PlayAlone(ctx, scene, allowed)
	if err != nil {
		return nil, err
	}
	if !o.passed() {
		return s.Confirm(ctx, o)
	}
	s.count(o)
	s.recordScene(o)
	return s.playDoubtful(ctx, []Outcome{*o})
}

func (s *Series) listMissed(r *checker.Report) {
	for _, title := range r.NotReached {
		reason := s.ruledOut[title]
		switch {
		case slices.Contains(s.excused, title): // its own line says why
		case reason != "":
			r.RuledOut = append(r.RuledOut, fmt.Sprintf("the scene %q, because %s", title, reason))
		default:
			r.Gaps = append(r.Gaps, fmt.Sprintf("the scene %q, because no run of it came into that situation", title))
		}
		if slices.Contains(s.demanded, title) {
			doubt := fmt.Sprintf("an option asks for the scene %q, which was not reached", title)
			note.Doubt(r, note.SceneNotReached, doubt)
		}
	}
}
