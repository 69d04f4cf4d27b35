package target

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
)

// Capabilities are the interfaces that a handle implements. They are found right after opening, because a wrapper would
// hide methods.
type Capabilities struct {
	// Exactly one of these three is set.
	Store    model.Store
	Inbox    model.Inbox
	Consumer adapters.Consumer

	Batcher adapters.BatchConsumer
	Pruner  pruner

	Rebeginner   model.Rebeginner
	Fencer       model.Fencer
	Committer    model.EffectCommitter
	Reader       model.Reader
	Releaser     model.Releaser
	Extender     model.Extender
	DeadLetterer model.DeadLetterer
	Keeper       model.ResultKeeper

	Plugged
}

// pruner removes old records. A consumer may lack it, and so may a store or an inbox that names its functions.
type pruner interface {
	Prune(ctx context.Context, before time.Time) (int, error)
}

func capabilitiesOfStore(s model.Store) Capabilities {
	c := Capabilities{Store: s, Pruner: s}
	c.Rebeginner, _ = s.(model.Rebeginner)
	c.Fencer, _ = s.(model.Fencer)
	c.Committer, _ = s.(model.EffectCommitter)
	c.Reader, _ = s.(model.Reader)
	c.Releaser, _ = s.(model.Releaser)
	c.Extender, _ = s.(model.Extender)
	c.DeadLetterer, _ = s.(model.DeadLetterer)
	c.Keeper, _ = s.(model.ResultKeeper)
	return c
}

func capabilitiesOfInbox(i model.Inbox) Capabilities {
	c := Capabilities{Inbox: i, Pruner: i}
	c.Reader, _ = i.(model.Reader)
	return c
}

func capabilitiesOfConsumer(consumer adapters.Consumer) Capabilities {
	c := Capabilities{Consumer: consumer}
	c.Batcher, _ = consumer.(adapters.BatchConsumer)
	c.Pruner, _ = consumer.(pruner)
	return c
}

// operations lists the operations of a store, an inbox or a consumer.
type operations struct {
	always   []model.Kind
	optional []optionalOperation
	// whyUnchecked is the reason why an invariant is not checked if no optional interface would change that.
	whyUnchecked string
}

// optionalOperation is an operation that an optional interface adds.
type optionalOperation struct {
	kind model.Kind // empty: the interface only adds another way to make a call
	name string     // of the interface, in reports and in the option Require
	has  func(*Capabilities) bool
}

func (t Target) operations() operations {
	lookup := optionalOperation{model.Lookup, "Reader", func(c *Capabilities) bool { return c.Reader != nil }}
	switch {
	case t.OpenInbox != nil:
		return operations{[]model.Kind{model.ApplyOnce, model.Prune}, []optionalOperation{lookup}, "an inbox has no claims"}
	case t.OpenConsumer != nil:
		return operations{[]model.Kind{model.Deliver}, []optionalOperation{
			{"", "BatchConsumer", func(c *Capabilities) bool { return c.Batcher != nil }},
			{model.Prune, "Pruner", func(c *Capabilities) bool { return c.Pruner != nil }},
		}, "the kit cannot see a consumer's claims"}
	}
	return operations{[]model.Kind{model.Begin, model.Complete, model.Prune}, []optionalOperation{
		{model.BeginAs, "Rebeginner", func(c *Capabilities) bool { return c.Rebeginner != nil }},
		{model.CompleteClaim, "Fencer", func(c *Capabilities) bool { return c.Fencer != nil }},
		{model.CommitEffect, "EffectCommitter", func(c *Capabilities) bool { return c.Committer != nil }},
		lookup,
		{model.Release, "Releaser", func(c *Capabilities) bool { return c.Releaser != nil }},
		{model.Extend, "Extender", func(c *Capabilities) bool { return c.Extender != nil }},
		{model.Bury, "DeadLetterer", func(c *Capabilities) bool { return c.DeadLetterer != nil }},
		{model.Replay, "DeadLetterer", func(c *Capabilities) bool { return c.DeadLetterer != nil }},
		{model.CompleteResult, "ResultKeeper", func(c *Capabilities) bool { return c.Keeper != nil }},
	}, ""}
}

// OneCall returns the operation that handles a whole message: ApplyOnce of an inbox, Deliver of a consumer. It is empty
// for a store, because its workers claim a message and complete it later.
func (t Target) OneCall() model.Kind {
	switch {
	case t.OpenInbox != nil:
		return model.ApplyOnce
	case t.OpenConsumer != nil:
		return model.Deliver
	}
	return ""
}

// Operations lists all operations that a handle with these capabilities offers, sorted.
func (t Target) Operations(c *Capabilities) []model.Kind {
	all := slices.DeleteFunc(append(t.OptionalOperations(c), t.operations().always...), c.Lacks)
	slices.Sort(all)
	return all
}

// OptionalOperations lists the operations that come from optional interfaces, sorted.
func (t Target) OptionalOperations(c *Capabilities) []model.Kind {
	var found []model.Kind
	for _, o := range t.operations().optional {
		if o.kind != "" && o.has(c) {
			found = append(found, o.kind)
		}
	}
	slices.Sort(found)
	return found
}

// OptionalInterfaces lists the names of the optional interfaces that a handle implements, and of those that it lacks.
func (t Target) OptionalInterfaces(c *Capabilities) (found, missing []string) {
	for _, o := range t.operations().optional {
		to := &missing
		if o.has(c) {
			to = &found
		}
		*to = wording.AppendNew(*to, o.name)
	}
	slices.Sort(found)
	slices.Sort(missing)
	return found, missing
}

// WhyUnchecked says why an invariant is not checked if the target offers none of the operations that it is about.
func (t Target) WhyUnchecked(about []model.Kind, plugged Plugged) string {
	all := t.operations()
	for _, k := range about {
		for _, o := range all.optional {
			if o.kind == k {
				return plugged.WithoutInterface(o.name)
			}
		}
	}
	if slices.Contains(about, model.Prune) {
		return "no Prune"
	}
	return all.whyUnchecked
}
