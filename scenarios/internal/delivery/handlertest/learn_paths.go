package handlertest

import (
	"context"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
)

// This file learns the places of the paths that a clean delivery does not take.

// path is one way through the handler for one message. Worker 1 takes it, in the last of the steps.
type path struct {
	kind     pathKind
	name     string // follows the name of each of its places
	steps    string
	key      int
	delivery int    // of that message, from 1
	rivals   string // the steps in which another worker gets the message
	ending   string // the steps that follow each fault

	requests []request // all of the delivery
	first    int       // the index of the first one that belongs to the path
	// The delivery comes to so many effects in some runs, and in all of them.
	effects, usualEffects int
	isAcknowledged        bool // set for a retry and a takeover
}

type pathKind int

const (
	ofNewMessage pathKind = iota
	ofDuplicate
	ofEarlyDuplicate // another worker still has the claim
	afterFailedWork  // in the same delivery
	inRetry          // the next delivery
	inTakeover
)

// branch returns another path of a new message's path. In steps, k# stands for the message.
func (s *suite) branch(from path, kind pathKind, name, steps string, delivery int) path {
	return path{
		kind: kind, name: from.name + name, steps: afterEvents(s.firstKeys(from.key-1), steps, from.key),
		key: from.key, delivery: delivery, rivals: from.rivals,
	}
}

// learnPaths needs the lease.
func (s *suite) learnPaths(ctx context.Context) error {
	s.clean.paths = nil
	for _, clean := range s.workload.cleanPaths() {
		for _, p := range s.branchesOf(clean) {
			p, err := s.learnPath(ctx, p)
			if err != nil {
				return err
			}
			if p.kind == inTakeover && !p.isAcknowledged {
				s.QualifyEachCause("not tried after a lease has ended, because the next delivery failed")
			}
			isLikeNew := p.kind == inRetry && haveSameTexts(p.requests, clean.requests)
			if !isLikeNew && !slices.ContainsFunc(s.clean.paths, p.hasSamePlacesAs) {
				s.clean.paths = append(s.clean.paths, p)
			}
		}
	}
	return s.jobs.LearnFailedWork(ctx)
}

func (s *suite) branchesOf(clean path) (paths []path) {
	if s.Upstream != "" {
		paths = append(paths, s.branch(clean, ofDuplicate, " for a duplicate", "w2 deliver k#; w1 deliver k#", 2))
	}
	for effect := 1; effect <= clean.usualEffects && s.Upstream != ""; effect++ {
		name := " after failed work"
		if effect > 1 {
			name = fmt.Sprintf(" after effect %d had failed", effect)
		}
		paths = append(paths, s.branch(clean, afterFailedWork, name, fmt.Sprint("w1 deliver k# failed-effect=", effect), 1))
	}
	if s.Upstream != "" && clean.usualEffects > 0 {
		paths = append(paths, s.branch(clean, inRetry, " in the retry of failed work", "w2 deliver k# failed-effect=1; w1 deliver k#", 2))
	}
	if s.Claimless || clean.key != s.times.claim.key {
		return paths
	}
	if s.Upstream != "" && !s.workers.isOneProcess {
		paths = append(paths, s.earlyDuplicateOf(clean))
	}
	if !s.ages() && !s.canAwaitLease() { // see [suite.askForShorterLease]
		return paths
	}
	steps := fmt.Sprintf("w3 deliver k# fault=crash %s; clock by=%v; w1 deliver k#", s.times.claim.at, s.longPause())
	return append(paths, s.branch(clean, inTakeover, " in a takeover", steps, 2))
}

// earlyDuplicateOf ends with a third delivery, which gets in if the refused one has freed the claim.
func (s *suite) earlyDuplicateOf(clean path) path {
	steps := fmt.Sprintf("w2 deliver k# fault=stall %s; w1 deliver k#", s.times.claim.at)
	p := s.branch(clean, ofEarlyDuplicate, " while another worker had the message", steps, 2)
	p.ending = fmt.Sprintf("; w3 deliver k%d; w2 continue", clean.key)
	return p
}

// learnPath takes a path twice. The second run counts, because the first one may load a script or fill a cache.
func (s *suite) learnPath(ctx context.Context, p path) (path, error) {
	first, err := s.takePath(ctx, p, s.quickly().onNewWorkers())
	if err != nil || first.isEmpty() {
		return first, err
	}
	second, err := s.takePath(ctx, p, s.quickly())
	markOccasional(second.requests, first.requests)
	second.usualEffects = min(first.effects, second.effects)
	for _, r := range second.requests {
		if !r.isOccasional {
			s.kinds.common.Store(r.sent.Kind, true)
		}
	}
	return second, err
}

// takePath returns a path without places if the code goes another way.
func (s *suite) takePath(ctx context.Context, p path, m mode) (path, error) {
	if s.startsSlowly() {
		m = s.quickly()
	}
	err := s.execute(ctx, planOf(p.steps), m, func(_ context.Context, x *execution) error {
		d := x.lastDelivery()
		if x.hasSkippedStep || d.gaveUp {
			return nil
		}
		switch p.kind {
		case afterFailedWork:
			failure := rig.Locked(&d.mu, func() workFailure { return d.workFailure })
			if !failure.hasHappened {
				return nil
			}
			p.first = failure.requestsBefore
		case ofEarlyDuplicate:
			if d.IsOver() { // otherwise it waits for the claim, and then takes one of the other paths
				p.requests = untilRepeat(x.requestsOf(d))
			}
			return nil
		case inRetry, inTakeover:
			p.isAcknowledged = d.did(deliverylog.Acknowledged)
			if !p.isAcknowledged {
				return nil
			}
			p.effects = min(d.effectsSoFar(), max(s.clean.effectStops, 1))
		}
		p.requests = x.requestsOf(d)
		p.first = min(p.first, len(p.requests))
		return nil
	})
	return p, err
}

func (p path) isEmpty() bool { return len(p.requests) == p.first && p.effects == 0 }

// hasSamePlacesAs is true for two effects whose failures the code cleans up alike.
func (p path) hasSamePlacesAs(other path) bool {
	return p.kind == other.kind && p.key == other.key && haveSameTexts(p.requests[p.first:], other.requests[other.first:])
}

func haveSameTexts(a, b []request) bool {
	return slices.EqualFunc(a, b, func(x, y request) bool { return x.text == y.text })
}

// untilRepeat returns the first round of a delivery that polls.
func untilRepeat(requests []request) []request {
	if again := slices.IndexFunc(requests, func(r request) bool { return r.sent.Nth > 1 }); again >= 0 {
		return requests[:again]
	}
	return requests
}
