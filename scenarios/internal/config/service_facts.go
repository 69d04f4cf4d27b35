package config

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
)

// Some programs are right only because of a fact about their service, which no run can observe. The kit assumes the stricter case,
// and a test states the fact with one line.

// UsualRedelivery is how long the kit expects a broker or a sender to repeat a message. A shorter dedup window is a question.
const UsualRedelivery = time.Hour

// Stated lists the options of a test that turn off a default check.
func (c *Config) Stated() (facts []checker.StatedFact) {
	add := func(isStated bool, name checker.ServiceFact, arguments string) {
		if isStated {
			facts = append(facts, checker.StatedFact{Name: name, Line: fmt.Sprintf("%s(%s)", name, arguments)})
		}
	}
	hasShortWindow := 0 < c.RedeliveryWindow && c.RedeliveryWindow < UsualRedelivery
	add(c.AllowsPartial, checker.AllowPartial, "")
	add(c.OneAtATime, checker.OneAtATime, "")
	add(c.OneInstance, checker.OneInstance, "")
	add(c.DiesOnPanic, checker.DiesOnPanic, "")
	add(c.OneUser, checker.OneUser, "")
	add(c.MessageID != nil, checker.IDs, "…")
	add(hasShortWindow, checker.RedeliveryWindow, DurationInGo(c.RedeliveryWindow))
	add(c.LogsDeliveries != nil, checker.LogsDeliveries, QuotedList(c.LogsDeliveries))
	add(c.OnlyFirstChanges != nil, checker.OnlyFirstChanges, QuotedList(c.OnlyFirstChanges))
	return facts
}

// QuotedList writes names as the arguments of an option.
func QuotedList(names []string) string {
	var quoted []string
	for _, name := range names {
		quoted = append(quoted, strconv.Quote(name))
	}
	return strings.Join(quoted, ", ")
}

// DurationInGo writes a duration as Go code, rounded down to milliseconds.
func DurationInGo(d time.Duration) string {
	switch {
	case d%time.Minute == 0:
		return fmt.Sprintf("%d*time.Minute", d/time.Minute)
	case d%time.Second == 0:
		return fmt.Sprintf("%d*time.Second", d/time.Second)
	}
	return fmt.Sprintf("%d*time.Millisecond", d/time.Millisecond)
}

// LongestRedeliveryWithin returns a round time that a dedup window covers, as Go code.
func LongestRedeliveryWithin(window time.Duration) string {
	unit := time.Millisecond
	switch {
	case window > time.Minute:
		unit = time.Minute
	case window > time.Second:
		unit = time.Second
	}
	return DurationInGo(max((window - 1).Truncate(unit), unit))
}

func (c *Config) checkOpposites() error {
	switch {
	case c.OneAtATime && c.SharedHandler:
		return errors.New("the options OneAtATime and SharedHandler contradict each other; keep the one that is true")
	case c.DiesOnPanic && c.RecoversPanics:
		return errors.New("the options DiesOnPanic and RecoversPanics contradict each other; keep the one that is true")
	case c.OneUser && slices.Contains(c.KeptApart, OtherUser):
		return errors.New("the options OneUser and KeepsApart(OtherUser) contradict each other; keep the one that is true")
	}
	return nil
}

// SayQuestion shows a question that will fail the test, because its plans may take minutes.
func (c *Config) SayQuestion(test, question string) {
	if c.Progress != nil && !c.AllowsPartial && c.Plan == "" {
		c.Progress(test + ": open question: " + secrets.Hide(question))
	}
}
