package playscenes

import (
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Tag is the kind of fault that a scene is about. It decides to which row of the table the scene belongs.
type Tag string

// The tags, in the words of a pass.
const (
	Duplicates    Tag = "duplicates"
	Races         Tag = "races"
	Crashes       Tag = "crashes"
	Shutdowns     Tag = "shutdowns"
	Stalls        Tag = "stalls"
	FailedEffects Tag = "failed effects"
	LostRequests  Tag = "lost requests"
	LostReplies   Tag = "lost replies"
	ServerErrors  Tag = "server errors"
	Outages       Tag = "outages"
	BrokerFaults  Tag = "broker faults"
	LateCommits   Tag = "late commits"
	SimilarKeys   Tag = "similar keys"
	ServerCrash   Tag = "a server crash"
)

// Tagged returns the scene with a tag.
func (s Scene) Tagged(tag Tag) Scene {
	s.Tag = tag
	return s
}

// TagOf has no tag for a stall, because most scenes use one only to make two workers meet.
func TagOf(f plan.Fault) Tag {
	return map[plan.Fault]Tag{
		plan.TakenOver:         Races,
		plan.Crash:             Crashes,
		plan.ContextCancelled:  Shutdowns,
		plan.EffectRequestLost: FailedEffects,
		plan.HandlerFailed:     FailedEffects,
		plan.RequestLost:       LostRequests,
		plan.ReplyLost:         LostReplies,
		plan.CommitReplyLost:   LostReplies,
		plan.ServerError:       ServerErrors,
		plan.Outage:            Outages,
		plan.CommitRefused:     BrokerFaults,
		plan.BrokerRefuses:     BrokerFaults,
	}[f]
}

// noteTag makes the tag of a scene that has passed the kind of its title. The page groups the scenes by it.
func (s Scene) noteTag(r *checker.Report) {
	if s.Tag != "" {
		note.Add(r, note.Kind(s.Tag), s.Title)
	}
}
