package stores

import (
	"fmt"
	"math"
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/spec"
)

// prunedRecord is a record that a Prune may have removed, or must have removed.
type prunedRecord struct {
	prune *spec.Event
	must  bool
}

func (s *sequentialCheck) addPruned(rules *spec.Rules, e *spec.Event) {
	mayCount := func(before spec.KeyState) bool { // a Release may have deleted the record, but a Prune can count it only if it may purge it
		return before.State != model.Absent && (!before.Released || spec.Possible{before}.Next(rules, e).AnyAbsent())
	}
	if s.next.AnyAbsent() && slices.ContainsFunc(s.now, mayCount) { // a record that had expired by itself is not in the prune's count
		s.pruned = append(s.pruned, prunedRecord{e, s.next.AllAbsent() && s.now.Remain(rules, e)})
	}
}

// pruneCounts holds the least and the greatest number of records that each Prune can have removed, over all keys.
type pruneCounts struct {
	prunes []*spec.Event // in order
	of     []countRange
}

type countRange struct{ least, most int }

func newPruneCounts(prunes []*spec.Event) *pruneCounts {
	return &pruneCounts{prunes, make([]countRange, len(prunes))}
}

func (c *pruneCounts) rangeOf(p *spec.Event) *countRange {
	i, _ := slices.BinarySearchFunc(c.prunes, p.ID, func(q *spec.Event, id int) int { return q.ID - id })
	return &c.of[i]
}

func (c *pruneCounts) add(all []prunedRecord) {
	for _, p := range all {
		r := c.rangeOf(p.prune)
		r.most++
		if p.must {
			r.least++
		}
	}
}

// addUncertain adds a key whose order of operations is not certain. Each Prune may have removed its record once, and
// once more for each completion that overlapped the Prune.
func (c *pruneCounts) addUncertain(g *keyGroup) {
	for _, p := range g.events {
		if p.Kind == model.Prune {
			c.rangeOf(p).most += 1 + overlappingCompletions(g.events, p)
		}
	}
}

func overlappingCompletions(events []*spec.Event, p *spec.Event) int {
	n := 0
	for _, e := range events {
		if (completes(e.Kind) || e.Marks) && overlap(e, p) {
			n++
		}
	}
	return n
}

func completes(k model.Kind) bool {
	switch k {
	case model.Complete, model.CompleteClaim, model.CommitEffect, model.CompleteResult, model.ApplyOnce, model.Deliver:
		return true
	}
	return false
}

// wrongCount returns the first of these prunes that reported an impossible count. It skips prunes whose count need not
// be exact:
//   - another operation overlapped the Prune
//   - the namespace is shared with other stores, or the store also forgets records by itself
//   - the count is 0: the check of each key covers this
//
// If a fault hit the Prune, the store may have retried it and reported only what the last try removed. Then only the
// upper limit holds. A store that purges by its own clock may also count the abandoned claims of warm-ups, which no history has.
func (c *pruneCounts) wrongCount(rules *spec.Rules, prunes []*spec.Event) *violation {
	if rules.SharedNamespace || rules.Retention == model.ByItself || rules.Excuses(model.TypedAnswers) {
		return nil
	}
	for _, e := range prunes {
		if e.Return == 0 || e.Answer.Outcome != model.OK || !e.Alone || e.Answer.Count == 0 {
			continue
		}
		least, most := c.rangeOf(e).least, c.rangeOf(e).most
		if rules.PurgesFailed && rules.Clock == model.ServerClock || rules.WindowFromClaim && rules.NoLease { // an inbox, too, may keep records of failed calls
			most = math.MaxInt
		}
		if rules.PruneAtMost > 0 {
			most = min(most, rules.PruneAtMost)
			least = min(least, most)
		}
		if e.Fault != 0 {
			least = 0
		}
		found := violation{event: e, moment: answeredAt(e)}
		switch {
		case e.Answer.Count < least:
			found.count = fmt.Sprintf("it must have removed at least %d", least)
			return &found
		case e.Answer.Count > most:
			found.count = fmt.Sprintf("it can have removed at most %d", most)
			return &found
		}
	}
	return nil
}
