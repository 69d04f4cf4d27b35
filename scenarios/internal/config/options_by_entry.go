package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file says which option belongs to which entry. An entry is the kind of code under test.

// An entry is named by the tier of its plans. A store has several tiers, so it has the empty name.
const (
	store   = plan.Tier("")
	handler = plan.Handler
	loop    = plan.Loop
	relay   = plan.Relay
)

// option is a row of the table in [Config.options].
type option struct {
	name      string
	isSet     bool
	of        []plan.Tier // the entries on which it has an effect; all others refuse it
	hint      string      // is appended to a refusal
	gap       string      // what a pass has not checked if the option is not set
	gapIsMoot bool        // other options make that gap irrelevant
}

func (c *Config) options(entry plan.Tier) []option {
	of := func(entries ...plan.Tier) []plan.Tier { return entries }
	consumers := of(handler, loop)
	return []option{
		{name: "Classes", isSet: len(c.Classes) > 0, of: of(store), hint: "choose tiers with Only"},
		{name: "Accept", isSet: len(c.Accepted) > 0, of: of(store, handler, loop)},
		{name: "Require", isSet: len(c.Require) > 0, of: of(store), hint: "it names optional interfaces"},
		{name: "Workers(Processes)", isSet: c.Workers == Processes, of: of(store),
			hint: "the workers are always goroutines, so check EFFECTONCE_WORKERS, too"},
		{name: "HandlerLease", isSet: c.LeaseIsKnown, of: of(handler, loop, relay)},
		{name: "IDs", isSet: c.MessageID != nil, of: of(handler, loop, relay)},
		{name: "Body", isSet: c.MessageBody != nil, of: consumers},
		{name: "OnlyFirstChanges", isSet: len(c.OnlyFirstChanges) > 0, of: consumers},
		{name: "DeferredWork", isSet: c.DeferredWork > 0, of: consumers},
		{name: "RecoversPanics", isSet: c.RecoversPanics, of: consumers, gap: "a loop that recovers from panics", gapIsMoot: entry == handler},
		{name: "DiesOnPanic", isSet: c.DiesOnPanic, of: of(handler)},
		{name: "LogsDeliveries", isSet: c.LogsDeliveries != nil, of: consumers},
		{name: "Events", isSet: c.Events != nil, of: of(handler), hint: "test the loop's handler with it"},
		{name: "Expect", isSet: c.Expected != nil, of: of(handler)},
		{name: "KeepsApart", isSet: c.KeptApart != nil, of: of(handler)},
		{name: "OneInstance", isSet: c.OneInstance, of: of(handler)},
		{name: "SharedHandler", isSet: c.SharedHandler, of: of(handler)},
		{name: "OneAtATime", isSet: c.OneAtATime, of: of(handler)},
		{name: "OneUser", isSet: c.OneUser, of: of(handler)},
		{name: "RedeliveryWindow", isSet: c.RedeliveryWindow > 0, of: consumers, gapIsMoot: c.MayRepeat,
			gap: "that records last as long as duplicates can come"},
		{name: "RenewsClaims", isSet: c.RenewsClaims, of: consumers, gapIsMoot: c.MayRepeat,
			gap: "that a heartbeat keeps the claim during slow work"},
		{name: "ResendsEvents", isSet: c.ResendsEvents, of: consumers, gapIsMoot: c.MayRepeat || c.Events != nil,
			gap: "an event that comes again under a new id"},
		{name: "AtLeastOnce", isSet: c.MayRepeat, of: consumers},
		{name: "InOrder", isSet: c.KeepsOrder && c.Events == nil, of: of(loop, relay), gap: "the order of events with the same key"},
		{name: "RecoversWithin", isSet: c.Loop.Recovery > 0, of: of(handler, loop, relay)},
		{name: "Outlasts", isSet: c.Loop.Outlasts > 0, of: of(relay)},
		{name: "SkipsPoison", isSet: c.Loop.SkipsPoison, of: of(loop), gap: "a message that fails for ever"},
		{name: "SkipsUndecodable", isSet: c.Loop.SkipsUndecodable, of: of(loop), gap: "a message that cannot be decoded"},
		{name: "StopsCleanly", isSet: c.Loop.StopsCleanly, of: of(loop), gapIsMoot: !c.MayRepeat,
			gap: "that an orderly stop repeats nothing"},
	}
}

// entryNames returns a text such as "a handler or a relay".
func entryNames(entries ...plan.Tier) string {
	names := map[plan.Tier]string{store: "a store", handler: "a handler", loop: "a consume loop", relay: "a relay"}
	var words []string
	for _, entry := range entries {
		words = append(words, names[entry])
	}
	return strings.Join(words, " or ")
}

// CheckOptions refuses an option of another entry. Otherwise the user would believe that it works.
func (c *Config) CheckOptions(entry plan.Tier) error {
	for _, o := range c.options(entry) {
		if !o.isSet || slices.Contains(o.of, entry) {
			continue
		}
		hint := ""
		if o.hint != "" {
			hint = "; " + o.hint
		}
		return fmt.Errorf("the option %s is for %s, and this test is of %s%s", o.name, entryNames(o.of...), entryNames(entry), hint)
	}
	return cmp.Or(c.checkOpposites(), c.checkEvents(), c.checkKeptApart(), c.checkAccepted(entry))
}

// The limits of the option Events.
const (
	maxUnorderedEvents = 5 // they can arrive in 120 orders
	maxOrderedEvents   = 9 // with the option InOrder
)

func (c *Config) checkEvents() error {
	n := len(c.Events)
	maxEvents := maxUnorderedEvents
	if c.KeepsOrder {
		maxEvents = maxOrderedEvents
	}
	switch {
	case c.Events == nil && c.Expected != nil:
		return errors.New("the option Expect needs the option Events")
	case c.Events == nil:
		return nil
	case n < 2 || n > maxEvents:
		return fmt.Errorf("the option Events takes 2 to %d events, or up to %d with InOrder, and has %d", maxUnorderedEvents, maxOrderedEvents, n)
	case slices.Contains(c.Events, "") || hasDuplicates(c.Events):
		return fmt.Errorf("the option Events needs another name for each event, and has %q", c.Events)
	case c.ResendsEvents || c.OnlyFirstChanges != nil:
		return errors.New("the option Events goes with neither ResendsEvents nor OnlyFirstChanges; list an event that comes under a new id as one more")
	}
	return nil
}

func hasDuplicates(names []string) bool {
	distinct := slices.Compact(slices.Sorted(slices.Values(names)))
	return len(distinct) < len(names)
}

// CheckScenesRun returns an error if the options Only and Without exclude both tiers of a handler, a loop or a relay.
func (c *Config) CheckScenesRun(entry plan.Tier) error {
	if c.HasTier(plan.Handwritten) || c.HasTier(plan.Concurrent) {
		return nil
	}
	return fmt.Errorf("the options Only and Without leave nothing to run; %s has two tiers: handwritten, its scenes, and concurrent, its random plans", entryNames(entry))
}

// UnsetOption is an option that the test lacks, and what it would check.
type UnsetOption struct{ Name, Checks string }

// Unasked lists what the options that are not set would have checked. claimless says that the code under test stores no claim.
func (c *Config) Unasked(entry plan.Tier, claimless bool) (gaps []UnsetOption) {
	for _, o := range c.options(entry) {
		if o.isSet || !slices.Contains(o.of, entry) {
			continue
		}
		if claimless && o.name == "RenewsClaims" {
			continue // code without a claim needs no heartbeat
		}
		if o.gap != "" && !o.gapIsMoot {
			gaps = append(gaps, UnsetOption{o.name, o.gap})
		}
	}
	return gaps
}
