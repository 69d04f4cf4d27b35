package looptest

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/scene"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// How a plan for a consume loop reads: its publish steps fill the topic, and each fault hangs on a message, whichever consumer reads it.
const (
	threeMessages = "publish k1; publish k2; publish k3"
	twoPartitions = "publish k1; publish k2; publish k3 partition=1; publish k4 partition=1"
	// faultedMessage has one message before it and one after it. andSecond adds a fault of it.
	faultedMessage = 2
	andSecond      = "; delivery-fault k2 fault="
	atSecond       = threeMessages + andSecond
	atLast         = "publish k1; publish k2" + andSecond
	before, after  = " point=before-effect", " point=after-effect"
)

func sceneOf(title string, consumers int, steps string) scene.Scene {
	return scene.Named(plan.Loop, consumers, title, steps)
}

func undisturbed() scene.Scene { return sceneOf("nothing had failed", 1, threeMessages) }

func failsForEver() scene.Scene {
	return sceneOf("a message failed for ever", 1, atSecond+"fails-for-ever")
}

func comesAgain(after time.Duration) scene.Scene {
	return sceneOf("the message came again just before the end of the redelivery window", 1, fmt.Sprintf("publish k1; clock by=%v; publish k1", after))
}

// Scenes implements [playscenes.Player]. The first batch needs no broken broker, and finds most mistakes.
func (s *suite) Scenes() [][]scene.Scene {
	passed := "a later one was committed"
	if s.Loop.Acks {
		passed = "it was acknowledged"
	}
	batches := [][]scene.Scene{{
		sceneOf("the handler failed at a message", 1, atSecond+"handler-failed rounds=1"),
		sceneOf("the handler failed at a message three times", 1, atSecond+"handler-failed rounds=3"),
		sceneOf("a message was slow, and its consumer crashed once "+passed, 1, atSecond+"crash-once-passed"+before),
		sceneOf("a message arrived while the handler was busy with another one", 1, "publish k1; delivery-fault k1 fault=message-arrives"+before),
		sceneOf(fmt.Sprintf("the same message was in the %s twice", cmp.Or(s.Loop.Words.Topic, "topic")), 1, "publish k1; publish k2; publish k1"),
	}, slices.Concat(s.scenesOfConsumer(), s.scenesOfBroker(), scene.OnDemand(s.scenesOfOptions()...), s.scenesOfEffects(), s.scenesOfDatabase())}
	if window := s.config.RedeliveryWindow; window > 0 && s.ages {
		batches[0] = append(batches[0], scene.OnDemand(comesAgain(observe.JustWithin(window)))...)
	}
	if s.Server.Kill != nil {
		batches = append(batches, []scene.Scene{sceneOf("the database crashed", 1, threeMessages+"; publish k1"+andSecond+"server-killed"+before)})
	}
	return batches
}

// partitions is the most that a plan has. Consumers that acknowledge single messages share one.
func (s *suite) partitions() int {
	if s.Loop.Acks {
		return 1
	}
	return 2
}

func (s *suite) scenesOfConsumer() []scene.Scene {
	forTwo, commit := twoPartitions, "a commit"
	if s.Loop.Acks {
		forTwo, commit = threeMessages+"; publish k4", "an ack"
	}
	return []scene.Scene{
		sceneOf("the consumer crashed right before the effect", 1, atSecond+"crash"+before),
		sceneOf("the consumer crashed right after the effect", 1, atSecond+"crash"+after),
		sceneOf("the consumer crashed right after "+commit, 1, atSecond+"crash point=after-commit"),
		sceneOf("one of two consumers crashed", 2, forTwo+"; delivery-fault k1 fault=crash"+before),
		sceneOf("the consumer was asked to end while it handled a message", 1, atSecond+"context-cancelled"+before),
		sceneOf("the consumer was asked to end right after the effect", 1, atSecond+"context-cancelled"+after),
		sceneOf("one more consumer joined", 1, forTwo+andSecond+"instance-joins"+before),
		sceneOf("the handler failed at a message again and again", 1, atSecond+"poisoned"),
	}
}

func (s *suite) scenesOfBroker() (all []scene.Scene) {
	for _, f := range faultsOfBroker(s.Loop) {
		name := plan.BrokerFault(string(f.Name))
		steps := atSecond + string(name)
		switch {
		case name == plan.OffsetsReset:
			steps = threeMessages + "; delivery-fault k1 fault=" + string(name)
		case name == plan.TakenOver: // the other consumer must get this message, and no later one
			steps = atLast + string(name)
		case f.TwoPartitions:
			steps = twoPartitions + andSecond + string(name)
		}
		if s.kinds[name].inject != nil {
			steps += before
		}
		if f.HitsWrites {
			steps += andSecond + "poisoned"
		}
		all = append(all, sceneOf(f.Title, 1, steps))
	}
	return all
}

func (s *suite) scenesOfOptions() (all []scene.Scene) {
	if s.config.Loop.SkipsUndecodable {
		all = append(all, sceneOf("a message could not be decoded", 1, atSecond+"undecodable"), sceneOf("a message had an empty body", 1, atSecond+"empty-body"))
	}
	if s.config.ResendsEvents {
		all = append(all, sceneOf("the event came again under a new id", 1, threeMessages+"; publish k1 nonce=1"))
	}
	if s.config.RecoversPanics {
		all = append(all, sceneOf("the handler panicked", 1, atSecond+"panic"+before))
	}
	return all
}

// scenesOfEffects break each effect of a message. The other scenes break the first one.
func (s *suite) scenesOfEffects() (all []scene.Scene) {
	for n := 1; n <= len(s.effects); n++ {
		at := fmt.Sprintf("%s round=%d", before, n)
		if n > 1 {
			all = append(all, sceneOf(fmt.Sprintf("effect %d failed", n), 1, atSecond+"handler-failed"+at), sceneOf(fmt.Sprintf("the consumer crashed before effect %d", n), 1, atSecond+"crash"+at))
		}
		if s.sendsHTTP.Load() {
			all = append(all, sceneOf(fmt.Sprintf("the provider's reply to effect %d was lost", n), 1, atSecond+"effect-reply-lost"+at))
		}
	}
	return all
}

// scenesOfDatabase break each request that the loop made for one message in the first plan.
func (s *suite) scenesOfDatabase() (all []scene.Scene) {
	if s.requests == 0 {
		return nil
	}
	takesOver := slices.ContainsFunc(faultsOfBroker(s.Loop), func(f adapters.BrokerFault) bool { return f.Name == adapters.TakenOver })
	for request := 1; request <= s.requests; request++ {
		add := func(title, steps string) {
			all = append(all, sceneOf(fmt.Sprintf(title, request), 1, fmt.Sprintf("%s request=%d", steps, request)))
		}
		add("request %d to the database was lost", atSecond+"request-lost")
		add("the reply to request %d of the database was lost", atSecond+"reply-lost")
		add("the database failed request %d", atSecond+"server-error")
		if request == 1 {
			continue // nothing has happened before it
		}
		add("the consumer crashed before request %d to the database", atSecond+"crash")
		if s.watchesTotal() {
			all = append(all, sceneOf(fmt.Sprintf("a consumer stood still before request %d, while another one handled other messages", request), 2,
				fmt.Sprintf("publish k1; delivery-fault k1 fault=stall request=%d partition=%d", request, s.partitions()-1)))
		}
		if takesOver {
			add("request %d to the database was late, and another consumer got the message", atLast+"taken-over")
		}
	}
	return append(all,
		sceneOf("the database was unreachable", 1, atSecond+"outage request=1"),
		sceneOf("the database was unreachable when a duplicate came", 1, threeMessages+"; publish k2; delivery-fault k2 delivery=2 fault=outage request=1"),
		sceneOf("the database failed the first request for a duplicate", 1, threeMessages+"; publish k2; delivery-fault k2 delivery=2 fault=server-error request=1"))
}

// SceneOf implements [playscenes.Player].
func (s *suite) SceneOf(p *plan.Plan) scene.Scene {
	for _, known := range append(slices.Concat(s.Scenes()...), undisturbed(), failsForEver()) {
		if known.Plan.Print() == p.Print() {
			return known
		}
	}
	return scene.Scene{Title: "a plan from an earlier run was repeated", Plan: p}
}
