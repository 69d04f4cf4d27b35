package tell

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// Violation is what a story needs to know of a violation. The fields are those of checker.Reason.
type Violation struct {
	Invariant     model.InvariantID
	MessageID     string
	Shows, Advice string
	Source        string
}

// pointsAt reports whether a step comes from the line that the violation blames.
func (v *Violation) pointsAt(e *messagelog.Step) bool { return v.Source != "" && e.Source == v.Source }

// Story returns the events that show why a message has a violation, each with a text. Equal retries are folded into one event,
// which has Folds.
func Story(l *deliverylog.Log, reason *Violation) []messagelog.Step {
	story := storyOf(l, reason)
	markEvidence(story, l, reason)
	return shorten(story)
}

func storyOf(l *deliverylog.Log, reason *Violation) []messagelog.Step {
	return slices.DeleteFunc(eventsOf(l, reason.MessageID), func(e messagelog.Step) bool { return e.Text == "" })
}

func shorten(story []messagelog.Step) []messagelog.Step {
	story = foldPolls(story)
	story = joinPauses(story)
	story = foldRetries(story)
	nameConnections(story)
	return story
}

// eventsOf returns the events that a reader needs to follow one message.
func eventsOf(l *deliverylog.Log, message string) []messagelog.Step {
	switch {
	case l.OfRelay():
		return relayStory(l, message)
	case l.OfLoop():
		return loopStory(l, message)
	}
	// A handler's plan keeps only the messages that matter.
	isRacing := messagelog.Racing(messagelog.Read(l))
	return slices.DeleteFunc(Events(l), func(e messagelog.Step) bool { return e.IsCheck && !isRacing[e.Message] })
}

// joinPauses makes one pause of several in a row.
func joinPauses(story []messagelog.Step) (joined []messagelog.Step) {
	for _, e := range story {
		last := len(joined) - 1
		if last >= 0 && e.What == deliverylog.TimePasses && joined[last].What == e.What {
			before, errBefore := time.ParseDuration(joined[last].Detail)
			more, errMore := time.ParseDuration(e.Detail)
			if errBefore == nil && errMore == nil {
				sum := (before + more).String()
				e.Text = strings.TrimSuffix(e.Text, e.Detail) + sum
				e.Detail = sum
				joined = joined[:last]
			}
		}
		joined = append(joined, e)
	}
	return joined
}

// longestRetry bounds the events of one round of retries, in which several workers may take turns.
const longestRetry = 40

// foldRetries keeps the first round of each run of equal rounds. An effect is never folded, because its repeat may be the violation.
func foldRetries(story []messagelog.Step) (folded []messagelog.Step) {
	for len(story) > 0 {
		length, again := longestRepeat(story)
		folded = append(folded, story[:length]...)
		story = story[length:]
		if again > 0 {
			last := story[again*length-1]
			fold := messagelog.Step{Event: deliverylog.Event{At: last.At}, Folds: length, Text: foldedText(length, again)}
			folded = append(folded, fold)
			story = story[again*length:]
		}
	}
	return folded
}

// leastRetriedEvents is the fewest repeated events that are folded.
const leastRetriedEvents = 3

// longestRepeat looks for a round of events that repeats at the start of the story. It returns the round's length and how often it
// comes again. Of several such rounds, it takes the one whose repeats have the most events.
func longestRepeat(story []messagelog.Step) (length, again int) {
	length = 1
	for n := 1; n <= min(longestRetry, len(story)/2); n++ {
		rounds := roundsAfterFirst(story, n)
		events := rounds * n
		if events > again*length && events >= leastRetriedEvents {
			length, again = n, rounds
		}
	}
	return length, again
}

func roundsAfterFirst(story []messagelog.Step, length int) int {
	first := story[:length]
	rounds := 0
	for round := range slices.Chunk(story[length:], length) {
		if !slices.EqualFunc(first, round, func(e, again messagelog.Step) bool { return isRetriedBy(&e, &again) }) {
			break
		}
		bySameWorkers := slices.EqualFunc(first, round, func(e, again messagelog.Step) bool { return e.Worker == again.Worker })
		if !bySameWorkers && (!isRefusal(first) || !isRefusal(round)) {
			break
		}
		rounds++
	}
	return rounds
}

// isRefusal reports whether a round is one whole delivery that failed. Such rounds are equal whichever worker got them.
func isRefusal(round []messagelog.Step) bool {
	round = slices.DeleteFunc(slices.Clone(round), func(e messagelog.Step) bool { return e.What == deliverylog.TimePasses })
	if len(round) < 2 || round[0].What != deliverylog.Delivered || round[len(round)-1].What != deliverylog.HandlerError {
		return false
	}
	return !slices.ContainsFunc(round, func(e messagelog.Step) bool { return e.Delivery != round[0].Delivery })
}

func isRetriedBy(e *messagelog.Step, again *messagelog.Step) bool {
	if e.IsEffect || again.IsEffect || again.IsWrong {
		return false // these may be the violation
	}
	if e.What != again.What || e.Message != again.Message || e.Fate != again.Fate {
		return false
	}
	return e.Text == again.Text || e.What == deliverylog.TimePasses
}

func foldedText(length, again int) string {
	what := fmt.Sprintf("the last %d steps", length)
	if length == 1 {
		what = "the last step"
	}
	return fmt.Sprintf("%s, %d more %s", what, again, wording.Plural(again, "time"))
}
