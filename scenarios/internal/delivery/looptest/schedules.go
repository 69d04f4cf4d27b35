package looptest

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/envelope"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/handlertest"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/solo"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file hands a loop that has passed its own plans to the search of handlers.

// isSchedule reports whether the settings name one plan, and that is of the search.
func isSchedule(c *config.Config) bool {
	if c.Plan == "" {
		return false
	}
	text, _ := c.PlanText() // the replay reports an error
	p, err := plan.Parse(text)
	return err == nil && p.Tier == plan.Handler
}

// replaySchedules plays such a plan, or the kept ones. isOver says that nothing else has to run.
func replaySchedules(ctx context.Context, h *adapters.Harness, c *config.Config, found func(checker.Report)) (r checker.Report, isOver bool, err error) {
	if !isSchedule(c) && (c.Plan != "" || !playscenes.Keeps(c, plan.Handler)) {
		return r, false, nil
	}
	known, r, err := learnOnly(ctx, h, c)
	if known == nil || err != nil {
		return r, true, err
	}
	if !known.hasSchedules() {
		return r, false, nil // the test of the loop refuses the tier
	}
	onlyKept := *c
	onlyKept.Only, onlyKept.Without = []plan.Tier{plan.Handwritten}, nil
	r, err = handlertest.RunLoop(ctx, h, &onlyKept, known.asHandler(), found)
	return r, err != nil || r.Verdict != checker.Pass || c.Plan != "", err
}

// hasSchedules reports whether a consumer makes requests whose order could matter.
func (s *suite) hasSchedules() bool {
	return s.Upstream != "" || s.sendsHTTP.Load()
}

// search adds the schedules to a pass.
func (s *suite) search(ctx context.Context, r checker.Report, found func(checker.Report)) (checker.Report, error) {
	added := checker.Report{Verdict: checker.Pass, Search: &checker.Search{Workers: 2}}
	var err error
	switch {
	case s.buffersMessages:
		added.Search.Why = "the loop holds messages back; give its batch a timer, or test its handler, too"
	case !s.commits.Load():
		added.Search.Why = "the loop commits nothing to its broker, so the kit cannot tell when a message is done; test its handler, too"
	default:
		added, err = handlertest.RunLoop(ctx, s.Harness, s.Config, s.asHandler(), found)
	}
	added.Table = r.Table.Add(added.Table...)
	if added.Verdict != checker.Pass {
		return added, err
	}
	r.Table = added.Table
	r.Search = added.Search
	r.Gaps = playscenes.AppendNew(r.Gaps, added.Gaps...)
	r.Doubts = playscenes.AppendNew(r.Doubts, added.Doubts...)
	r.Notes = slices.Concat(r.Notes, added.Notes)
	r.KeepEvidence(&added)
	playscenes.KeepAccepted(&r, &added)
	r.Counts.Add(added.Counts)
	r.Effects.Add(added.Effects)
	r.Assess()
	return r, err
}

func (s *suite) asHandler() *handlertest.Loop {
	l := &handlertest.Loop{
		Loop:    solo.Loop{Loop: s.Loop, Partitions: 1, StartsWithin: max(receiveTimeout, 3*s.firstMessageLatency, s.Config.Loop.Recovery/4)},
		Profile: s.Profile, Body: s.Sender.Body, Skips: s.skipsPoison, IsMoved: s.isMoved,
		IsIn: func(sent adapters.Outgoing, value []byte) bool { return s.recognizable(sent).names.IsIn(value) },
		Outgoing: func(m adapters.Message, partition int) adapters.Outgoing {
			key := "customer"
			if partition > 0 && s.watch == nil { // as in the scenes
				key = fmt.Sprint(key, "-", partition)
			}
			out := outgoing(s.Loop, m, key)
			out.Partition = partition
			return out
		},
	}
	if !s.hasOneKey {
		l.Partitions = s.partitions()
	}
	return l
}

// recognizable returns a message of no plan, which the kit can recognise.
func (s *suite) recognizable(sent adapters.Outgoing) *message {
	m := &message{suite: s, bodyForms: envelope.Of(sent.Body)}
	m.recognizeBy(sent)
	return m
}

// isMoved reports whether the loop has moved a message to a retry topic or to the dead letters. Any write that an
// undisturbed message does not cause counts as such a move.
func (s *suite) isMoved(sent adapters.Outgoing, published [][]byte, written []adapters.Elsewhere) bool {
	m := s.recognizable(sent)
	forwardsMessages := slices.Contains(slices.Collect(maps.Values(s.outputs)), true)
	for _, content := range published {
		if len(s.outputs) == 0 {
			return true
		}
		if !forwardsMessages && m.bodyForms.IsIn(content) {
			return true
		}
	}
	return slices.ContainsFunc(written, func(record adapters.Elsewhere) bool {
		_, isOutput := s.outputs[record.Topic]
		return !isOutput
	})
}
