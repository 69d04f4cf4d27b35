package scene

import (
	"fmt"
	"strings"

	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
)

// How a plan for a consume loop reads: its publish steps fill the topic before the first instance starts, and each fault hangs
// on a message, whichever instance reads it.
const (
	threeMessages = "publish k1; publish k2; publish k3; "
	atSecond      = threeMessages + "delivery-fault k2 "
	// bothPartitions has messages for two instances.
	bothPartitions = "publish k1; publish k2; publish k3 partition=1; publish k4 partition=1; "
)

// LoopUndisturbed is the first scene of a consume loop.
func LoopUndisturbed() Scene {
	return ofLoop("nothing had failed", "Call env.Apply for each message that the loop reads, or env.Message(value).ApplyTx in the transaction of its effect.", 1, strings.TrimSuffix(threeMessages, "; "))
}

const (
	rememberByID  = "Remember each message by its id, in the transaction of its effect. If your effects may happen twice, say so with the option scenarios.AtLeastOnce."
	insertFirst   = oneTransaction + " Insert the record first: a unique key makes the second consumer wait. If you ask first and mark afterwards, both consumers pass."
	rememberFirst = oneTransaction + " If your effects may happen twice, say so with the option scenarios.AtLeastOnce."
)

// LoopRepeated are the scenes of a consume loop that need no broken broker. They find most mistakes.
func LoopRepeated() []Scene {
	return []Scene{
		ofLoop("the handler failed at a message", rememberFirst, 1, atSecond+"fault=handler-failed rounds=1"),
		ofLoop("the handler failed at a message three times", rememberFirst, 1, atSecond+"fault=handler-failed rounds=3"),
		ofLoop("a message was slow, and its consumer crashed once a later one was committed", rememberFirst, 1, atSecond+"fault=crash-once-passed point=before-effect"),
		ofLoop("a message arrived while the handler was busy with another one", rememberFirst, 1, "publish k1; delivery-fault k1 fault=message-arrives point=before-effect"),
		ofLoop("the same message was in the topic twice", rememberByID, 1, "publish k1; publish k2; publish k1"),
	}
}

// LoopDisturbed are the scenes of a consume loop in which something breaks, as in production, one thing at a time.
func LoopDisturbed() []Scene {
	return []Scene{
		ofLoop("the consumer crashed right before the effect", rememberFirst, 1, atSecond+"fault=crash point=before-effect"),
		ofLoop("the consumer crashed right after the effect", rememberFirst, 1, atSecond+"fault=crash point=after-effect"),
		ofLoop("the consumer crashed right after a commit", rememberFirst, 1, atSecond+"fault=crash point=after-commit"),
		ofLoop("one of two consumers crashed", rememberFirst, 2, bothPartitions+"delivery-fault k1 fault=crash point=before-effect"),
		ofLoop("the consumer was asked to end while it handled a message", rememberFirst, 1, atSecond+"fault=context-cancelled point=before-effect"),
		ofLoop("the consumer was asked to end right after the effect", rememberFirst, 1, atSecond+"fault=context-cancelled point=after-effect"),
		ofLoop("a commit was refused", rememberFirst, 1, atSecond+"fault=commit-refused"),
		ofLoop("the reply to a commit was lost", rememberFirst, 1, atSecond+"fault=commit-reply-lost"),
		ofLoop("the session of the consumer ran out while it handled a message", rememberFirst, 1, atSecond+"fault=session-over point=before-effect"),
		ofLoop("the session of a consumer ran out, and another one got the message that it still handled", insertFirst, 1, atSecond+"fault=taken-over point=before-effect"),
		ofLoop("one more consumer joined", rememberFirst, 1, bothPartitions+"delivery-fault k2 fault=instance-joins point=before-effect"),
		ofLoop("another node became the leader of the partition", rememberFirst, 1, atSecond+"fault=leader-moved point=before-effect"),
		ofLoop("another node became the coordinator of the group", rememberFirst, 1, atSecond+"fault=coordinator-moved point=before-effect"),
		ofLoop("a node of the cluster was removed", rememberFirst, 1, atSecond+"fault=node-removed point=before-effect"),
		ofLoop("some fetches failed", rememberFirst, 1, atSecond+"fault=fetch-fails point=before-effect"),
		ofLoop("the handler failed at a message again and again", rememberFirst, 1, atSecond+"fault=poisoned"),
		ofLoop("a message that failed could not be written to another topic", rememberFirst, 1, atSecond+"fault=write-fails point=before-effect; delivery-fault k2 fault=poisoned"),
		ofLoop("the offsets of the group were reset to the start", rememberByID, 1, threeMessages+"delivery-fault k1 fault=offsets-reset"),
	}
}

// LoopRequests are the scenes in which a request of the handler to its own database is lost, or the reply.
func LoopRequests() []Scene {
	var all []Scene
	for request := 1; request <= loopRequests; request++ {
		all = append(all,
			ofLoop(fmt.Sprintf("request %d to the database was lost", request), rememberFirst, 1, fmt.Sprintf("%sfault=%s request=%d", atSecond, plan.RequestLost, request)),
			ofLoop(fmt.Sprintf("the reply to request %d of the database was lost", request), rememberFirst, 1, fmt.Sprintf("%sfault=%s request=%d", atSecond, plan.ReplyLost, request)))
	}
	return all
}

// loopRequests is enough for a transaction with a dedup record: begin, insert, effect, commit.
const loopRequests = 4

// ofLoop makes a scene of a consume loop. instances is how many run from the beginning.
func ofLoop(title, advice string, instances int, steps string) Scene {
	return Scene{Title: title, inside: advice, Plan: planOf(plan.Loop, instances, steps)}
}

// LoopOf finds the scene of a plan for a consume loop. acks says that its broker acknowledges single messages.
func LoopOf(p *plan.Plan, acks bool) Scene {
	if acks {
		return find(p, []Scene{LoopUndisturbed()}, AckLoopRepeated(), AckLoopDisturbed(), LoopRequests())
	}
	return find(p, []Scene{LoopUndisturbed()}, LoopRepeated(), LoopDisturbed(), LoopRequests())
}
