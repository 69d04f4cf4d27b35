package storeprobe

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
)

// Real time passes for each time of a record, so ageing also moves those in texts and in JSON. But a time may be part of a key, a
// token or a result, which real time leaves as it is. This file finds the times in texts, and checks that they may move.

// timesInTexts is what a few messages show about the texts of a store.
type timesInTexts struct {
	places    []string // see StoreServer.AgeTexts
	moves     func(place string) bool
	areMissed bool // the usual ageing may leave some of them as they are
}

// wayToAge is a value for [observer.movesText], with the times that it leaves out.
type wayToAge struct {
	moves  func(place string) bool
	spared string
}

// mostSparedPlaces bounds the search for a token, because a hash may have a field for each message.
const mostSparedPlaces = 8

// waysToAge begins with the way that moves the most times.
func (t timesInTexts) waysToAge() []wayToAge {
	var usual wayToAge
	if t.places == nil {
		return []wayToAge{usual}
	}
	ways := []wayToAge{{moves: t.moves}}
	places := t.places[:min(len(t.places), mostSparedPlaces)]
	for _, spared := range places {
		column, _, _ := strings.Cut(spared, " ")
		ways = append(ways, wayToAge{spared: column, moves: func(place string) bool { return place != spared && t.moves(place) }})
	}
	if t.areMissed {
		ways = append(ways, wayToAge{spared: "a text"})
	} else {
		ways = slices.Insert(ways, 0, usual) // it is the quickest
	}
	for _, only := range places { // a token may have several times
		ways = append(ways, wayToAge{spared: "a text", moves: func(place string) bool { return place == only }})
	}
	return ways
}

// surveyTexts leaves two records in each state, and lists the places of their times.
func (o *observer) surveyTexts(ctx context.Context) (found timesInTexts) {
	if !o.canAgeTexts {
		return found
	}
	o.writeEachState(ctx)
	o.countTimes(time.Second) // so that the times of the next records differ
	o.writeEachState(ctx)
	counts := o.countTimes(time.Second)
	delete(counts, binaryValue)
	if o.values == nil { // without tables, a place may be named after its message
		return timesInTexts{places: slices.Sorted(maps.Keys(counts)), moves: func(string) bool { return true }, areMissed: true}
	}

	// A random token looks like a time now and then, but hardly twice.
	maps.DeleteFunc(counts, func(_ string, values int) bool { return values < 2 })
	found.places = slices.Sorted(maps.Keys(counts))
	found.moves = func(place string) bool { return counts[place] > 0 }
	found.areMissed = found.places != nil && o.usualAgeingMisses(found.places)
	return found
}

// usualAgeingMisses ages the data until no time that moves is recent any more. Only recent times have a place.
func (o *observer) usualAgeingMisses(places []string) bool {
	const steps = 3
	for range steps {
		_ = o.age(farthestAgeing) // checkAgeing reports an error
	}
	left := o.countTimes(time.Second)
	return slices.ContainsFunc(places, func(place string) bool { return left[place] > 0 })
}

// writeEachState makes each call of the store, on a message of its own. The plans judge the answers.
func (o *observer) writeEachState(ctx context.Context) {
	done := o.newCall()
	o.claimAndComplete(ctx, done)
	o.isGranted(ctx, done, time.Now()) // a duplicate may leave its time
	if !o.IsOneCall() {
		held := o.newCall()
		claim, granted, _, _ := o.CallBegin(ctx, held)
		if granted && o.Extend != nil {
			_ = o.Extend(ctx, held, claim)
		}
	}
	if o.Release != nil {
		released := o.newCall()
		if claim, granted, _, _ := o.CallBegin(ctx, released); granted {
			_ = o.Release(ctx, released, claim, time.Minute)
		}
	}
}

// binaryValue is a place of StoreServer.AgeTexts.
const binaryValue = ""

// countTimes moves all times, and returns the number of different values in each place.
func (o *observer) countTimes(by time.Duration) map[string]int {
	counts := map[string]int{}
	if !o.canAgeTexts {
		return counts
	}
	chosen := o.movesText
	defer func() { o.movesText = chosen }()
	o.movesText = func(place string) bool {
		counts[place]++
		return true
	}
	_ = o.age(by) // checkAgeing reports an error
	return counts
}

func (o *observer) countBinaryValues() int { return o.countTimes(0)[binaryValue] }

// textsChangeAnswers reports whether something works after a second only if the times in texts stay.
func (o *observer) textsChangeAnswers(ctx context.Context) bool {
	chosen := o.movesText
	if chosen == nil {
		return false
	}
	needsTexts := func(works func(context.Context) bool) bool {
		if works(ctx) {
			return false
		}
		o.movesText = func(string) bool { return false }
		defer func() { o.movesText = chosen }()
		return works(ctx)
	}
	mayEndInSecond := 0 < o.TTL && o.TTL <= longestRealTTL
	if !mayEndInSecond && needsTexts(o.keepsAnswer) {
		return true
	}
	return o.hasShortToken() && needsTexts(o.keepsOwner) && o.completesAfterRealSecond(ctx)
}

// keepsAnswer reports whether a duplicate gets the same answer before and after a second of ageing.
func (o *observer) keepsAnswer(ctx context.Context) bool {
	type answer struct {
		granted, failed bool
		state           model.State
		result          string
	}
	c := o.newCall()
	o.claimAndComplete(ctx, c)
	ask := func() answer {
		c.Now = time.Now()
		c.Replayed = new(storefuncs.Replayed)
		_, granted, state, err := o.CallBegin(ctx, c)
		return answer{granted, err != nil, state, string(c.Replayed.Result)}
	}
	before := ask()
	return o.age(time.Second) == nil && ask() == before
}

// hasShortToken reports whether a claim ends too soon for [observer.checkAgedOwner].
func (o *observer) hasShortToken() bool {
	return !o.IsOneCall() && o.leaseNear(time.Minute) <= time.Second+o.Facts.Precision
}

func (o *observer) keepsOwner(ctx context.Context) bool {
	works, _ := o.worksAfter(ctx, model.Complete, time.Second)
	return works
}

// completesAfterRealSecond tells a token that has changed from a lease that has ended.
func (o *observer) completesAfterRealSecond(ctx context.Context) bool {
	c := o.newCall()
	claim, granted, _, _ := o.CallBegin(ctx, c)
	time.Sleep(time.Second)
	c.Now = time.Now()
	return granted && o.Finish(ctx, c, claim) == nil && !o.isGranted(ctx, c, c.Now)
}
