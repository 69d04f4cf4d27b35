package scene

import "github.com/effectonce/effectonce/scenarios/internal/engine/plan"

// These scenes are for consume loops whose broker acknowledges single messages, as NATS JetStream does.

// AckLoopRepeated are the scenes that need no broken broker. They find most mistakes.
func AckLoopRepeated() []Scene {
	return []Scene{
		ofLoop("the handler failed at a message", rememberFirst, 1, atSecond+"fault=handler-failed rounds=1"),
		ofLoop("the handler failed at a message three times", rememberFirst, 1, atSecond+"fault=handler-failed rounds=3"),
		ofLoop("a message was slow, and its consumer crashed once it was acknowledged", rememberFirst, 1, atSecond+"fault=crash-once-passed point=before-effect"),
		ofLoop("a message arrived while the handler was busy with another one", rememberFirst, 1, "publish k1; delivery-fault k1 fault=message-arrives point=before-effect"),
		ofLoop("the same message was in the stream twice", rememberByID, 1, "publish k1; publish k2; publish k1"),
	}
}

// AckLoopDisturbed are the scenes in which something breaks, as in production, one thing at a time.
func AckLoopDisturbed() []Scene {
	const fourMessages = "publish k1; publish k2; publish k3; publish k4; "
	return []Scene{
		ofLoop("the consumer crashed right before the effect", rememberFirst, 1, atSecond+"fault=crash point=before-effect"),
		ofLoop("the consumer crashed right after the effect", rememberFirst, 1, atSecond+"fault=crash point=after-effect"),
		ofLoop("the consumer crashed right after an ack", rememberFirst, 1, atSecond+"fault=crash point=after-commit"),
		ofLoop("one of two consumers crashed", rememberFirst, 2, fourMessages+"delivery-fault k1 fault=crash point=before-effect"),
		ofLoop("the consumer was asked to end while it handled a message", rememberFirst, 1, atSecond+"fault=context-cancelled point=before-effect"),
		ofLoop("the consumer was asked to end right after the effect", rememberFirst, 1, atSecond+"fault=context-cancelled point=after-effect"),
		ofLoop("an ack was lost", rememberFirst, 1, atSecond+"fault=commit-refused"),
		ofLoop("the connection broke right after an ack", rememberFirst, 1, atSecond+"fault=commit-reply-lost"),
		ofLoop("the handler was slower than AckWait", rememberFirst, 1, atSecond+"fault=session-over point=before-effect"),
		ofLoop("one more consumer joined", rememberFirst, 1, fourMessages+"delivery-fault k2 fault=instance-joins point=before-effect"),
		ofLoop("the handler failed at a message again and again", rememberFirst, 1, atSecond+"fault=poisoned"),
		ofLoop("the consumer was reset to the start of the stream", rememberByID, 1, threeMessages+"delivery-fault k1 fault=offsets-reset"),
	}
}

// WithoutAcks are the faults that only a broker with partitions and groups can have. Without them, nobody can say which consumer gets a
// message next.
func WithoutAcks() []plan.Fault {
	return []plan.Fault{plan.TakenOver, plan.LeaderMoved, plan.CoordinatorMoved, plan.NodeRemoved, plan.FetchFails}
}
