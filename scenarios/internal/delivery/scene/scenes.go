// Package scene holds the plans with which a message handler or a consume loop is tested: scenes, each with a name and an
// advice, and random plans.
package scene

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
)

// Scene is a plan by name. Its title completes the sentence "When …, the message was acknowledged, but …".
type Scene struct {
	Title string
	// inside and outside say what usually mends a handler that fails here: one whose effect is in the transaction of its own
	// database, and one whose effect is elsewhere. If outside is empty, inside holds for both.
	inside, outside string

	Plan   *plan.Plan
	Random bool // the plan is random, so its title says little

	KeptIn string // the file of a plan that failed in an earlier run; empty: it is none
}

// Advice depends on where the handler makes its effect.
func (s Scene) Advice(inTransaction bool) string {
	if inTransaction || s.outside == "" {
		return s.inside
	}
	return s.outside
}

// With returns the scene with another plan.
func (s Scene) With(p *plan.Plan) Scene {
	s.Plan = p
	return s
}

// named makes a scene. steps are those of its plan, as they print; "; " separates them.
func named(title, inside, outside, steps string) Scene {
	return Scene{Title: title, inside: inside, outside: outside, Plan: planOf(plan.Handler, 2, steps)}
}

// Undisturbed is the first scene. A handler that fails in it would fail in every other one.
func Undisturbed() Scene {
	return named("nothing went wrong",
		"Call m.ApplyTx or m.Apply where your handler makes its business effect, once in a delivery, and return nil only after the effect is committed. With an outbox, call it where you write the row.", "",
		"w1 deliver k1")
}

const oneTransaction = "Write the dedup record and the effect in one transaction."

// Repeated are the scenes that only repeat a message. They take no time and find most mistakes.
func Repeated() []Scene {
	return []Scene{
		named("the message came twice, one after the other",
			"Remember each message by its id, at a place that all workers share, and return nil for a duplicate.", "",
			"w1 deliver k1; w2 deliver k1"),
		named("two messages had the same content",
			"Recognise a duplicate by m.ID. Two orders with the same content are two orders.", "",
			"w1 deliver k1; w2 deliver k2"),
		named("three messages had similar ids",
			"Remember the whole id. A shorter one belongs to several messages.", "",
			"w1 deliver k1; w2 deliver k2; w1 deliver k3"),
		named("two workers received the message at once",
			oneTransaction+" Insert the record first: a unique key makes the second worker wait. If you ask first and mark afterwards, both workers pass.",
			"Claim the message before the work, in one atomic step. If you ask first and mark afterwards, both workers pass.",
			"w1 deliver k1 fault=stall point=before-effect; w2 deliver k1; w1 continue"),
	}
}

// Disturbed are the scenes in which something goes wrong, as in production, one thing at a time. requests are the names of the
// requests of an undisturbed delivery.
func Disturbed(lease time.Duration, requests []string) []Scene {
	return slices.Concat(failures(lease), lateRequests(requests), lostRequests(requests))
}

func failures(lease time.Duration) []Scene {
	const claimThenMark = "Write a claim that ends by itself before the work, and turn it into the mark after the work."
	pause, inTime := 3*lease/2, lease*7/10
	if lease > time.Second { // a store that keeps whole seconds may end the lease a second early
		inTime = min(inTime, (lease-time.Second)*8/10)
	}
	return []Scene{
		named("the effect failed at first",
			"Return every error, also that of Commit, and write the dedup record in the effect's transaction.", "Return the error, and release the claim.",
			"w1 deliver k1 fault=effect-request-lost point=before-effect"),
		named("the effect failed six times",
			"Return the error each time. If your handler gives up after some attempts, move the message to a dead-letter table or topic, and call m.PutAside there.", "",
			strings.TrimSuffix(strings.Repeat("w1 deliver k1 fault=effect-request-lost point=before-effect; ", 6), "; ")),
		named("a worker crashed right before the effect",
			oneTransaction+" A mark that is committed earlier stays, although the work was never done.",
			claimThenMark+" A mark that is written earlier stays, although the work was never done.",
			"w1 deliver k1 fault=crash point=before-effect"),
		named("a worker crashed right after the effect",
			oneTransaction, "Send the message's id with the effect, as an idempotency key.",
			"w1 deliver k1 fault=crash point=after-effect"),
		named("a worker crashed while another one received the message",
			"While another worker has the message, return an error and not nil: nil acknowledges it, and nobody gets it again if that worker crashes.", "",
			"w1 deliver k1 fault=stall point=before-effect; w2 deliver k1; w1 crash"),
		named("the lease of the first worker was not over yet",
			"Does a claim last for as long as your handler was told? Look for seconds in place of milliseconds. If your claims are shorter on purpose, tell the kit with scenarios.HandlerLease.", "",
			fmt.Sprintf("w1 deliver k1 fault=stall point=before-effect; clock by=%v; w2 deliver k1; w1 continue", inTime)),
		named("a worker stood still for longer than its lease, right before the effect",
			"Check in the transaction of the effect that the claim is still yours.", "",
			fmt.Sprintf("w1 deliver k1 fault=stall point=before-effect; clock by=%v; w2 deliver k1; w1 continue", pause)),
		named("the message came again later than a lease after it was done",
			"Only a claim ends with its lease. Remember a message that is done for as long as your broker may repeat it.", "",
			fmt.Sprintf("w1 deliver k1; clock by=%v; w2 deliver k1", pause)),
		named("a worker failed after its lease was over, while another one had the message",
			"Release a claim only if it is still yours: compare its token. Otherwise a third worker gets the message, too.", "",
			fmt.Sprintf("w1 deliver k1 fault=stall point=before-effect; clock by=%v; w2 deliver k1 fault=stall point=before-effect; w1 continue fault=effect-request-lost; w3 deliver k1; w2 continue", pause)),
		named("the program shut down right before the effect",
			"Return the error, so that the message comes again. Release a claim with context.WithoutCancel, because the handler's context has ended.", "",
			"w1 deliver k1 fault=context-cancelled point=before-effect"),
		named("the program shut down right after the effect",
			oneTransaction, "Write the mark with context.WithoutCancel, because the handler's context has ended. If that fails, return the error.",
			"w1 deliver k1 fault=context-cancelled point=after-effect"),
		named("a worker stood still for longer than its lease, right after the effect",
			"Complete a message by its claim, not by its id alone: another worker may have it now.", "",
			fmt.Sprintf("w1 deliver k1 fault=stall point=after-effect; clock by=%v; w2 deliver k1; w1 continue", pause)),
	}
}

// lostRequests lose each request of a delivery, and each reply. requests are their names in an undisturbed delivery.
func lostRequests(requests []string) []Scene {
	var all []Scene
	for i, name := range requests {
		all = append(all, named(fmt.Sprintf("the request %q was lost", name),
			"Return the error, so that the message comes again. Let no driver repeat the request by itself.", "",
			fmt.Sprintf("w1 deliver k1 fault=request-lost request=%d", i+1)), named(fmt.Sprintf("the reply to %q was lost", name),
			"After a lost reply nobody knows whether the server did the work. Return the error, and find out at the next delivery.", "",
			fmt.Sprintf("w1 deliver k1 fault=reply-lost request=%d", i+1)))
	}
	return all
}

// lateRequests deliver the message to a second worker between two requests of the first one.
func lateRequests(requests []string) []Scene {
	var all []Scene
	for i, name := range requests {
		all = append(all, named(fmt.Sprintf("two workers received the message at once, and the first one's request %q was late", name),
			"Claim or mark the message in one atomic step. If you ask first and write afterwards, both workers pass.", "",
			fmt.Sprintf("w1 deliver k1 held=%d; w2 deliver k1; w1 continue", i+1)), named(fmt.Sprintf("the request %q was late, and the worker that had the message by then crashed", name),
			"A conflict with another worker does not say that it has done the work. Return an error, so that the message comes again.", "",
			fmt.Sprintf("w1 deliver k1 held=%d; w2 deliver k1 fault=stall point=before-effect; w1 continue; w2 crash", i+1)))
	}
	return all
}

// Named makes a scene. steps are those of its plan, as they print; "; " separates them.
func Named(tier plan.Tier, leastWorkers int, title, steps string) Scene {
	return Scene{Title: title, Plan: planOf(tier, leastWorkers, steps)}
}

// planOf makes the plan of a scene. It has as many workers and messages as the steps name, and at least some workers.
func planOf(tier plan.Tier, leastWorkers int, steps string) *plan.Plan {
	var head strings.Builder
	consumer := "handler"
	if tier == plan.Loop {
		consumer = "customer" // the key of the record, so that all messages are in one order
	}
	for n := 1; n <= leastWorkers || strings.Contains(steps, fmt.Sprintf("w%d ", n)); n++ {
		fmt.Fprintf(&head, "worker w%d zone=0; ", n)
	}
	for n := 1; strings.Contains(steps, fmt.Sprintf("k%d", n)); n++ {
		fmt.Fprintf(&head, "key k%d %q \"m%d\"; ", n, consumer, n)
	}
	text := fmt.Sprintf("%s; tier %s; %s%s; end %d", plan.Header, tier, head.String(), steps, strings.Count(steps, "; ")+1)
	p, err := plan.Parse(text)
	if err != nil {
		panic(fmt.Sprintf("scene: %q: %v", steps, err)) // a test makes all of them
	}
	return p
}

// Of finds the scene of a plan, so that a replay says the same as the first run.
func Of(p *plan.Plan, lease time.Duration, requests []string) Scene {
	return find(p, []Scene{Undisturbed()}, Repeated(), Disturbed(lease, requests))
}

func find(p *plan.Plan, in ...[]Scene) Scene {
	text := p.Print()
	for _, known := range slices.Concat(in...) {
		if known.Plan.Print() == text {
			return known
		}
	}
	return Scene{Title: "a plan from an earlier run was repeated", Plan: p}
}
