package looptest

import (
	"context"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// LastScenes implements [playscenes.Backlogger].
func (s *suite) LastScenes() (scenes []playscenes.Scene) {
	if !s.Loop.Acks {
		steps := twoPartitions + andSecond + "instance-joins" + before + andSecond + "crash-once-passed" + before
		scenes = append(scenes, sceneOf("a consumer learned of a rebalance while it handled a message", 1, steps).
			Showing(stands(), playscenes.Any(deliverylog.Rebalance)))
	}
	switch {
	case s.Config.DeferredWork > 0: // that time is for the job of one message
		return scenes
	case s.watchesTotal(): // the right total takes a clean delivery of each message
		return append(scenes, backlog(playscenes.SmallBacklog))
	}
	return append(scenes, backlog(playscenes.SmallBacklog), backlog(playscenes.LargeBacklog))
}

func backlog(messages int) playscenes.Scene {
	title := fmt.Sprintf("%d messages waited, and the consumer crashed once the first one was acknowledged", messages)
	return sceneOf(title, 1, playscenes.Backlog(plan.PublishStep, messages)+"; delivery-fault k1 fault=crash point=after-commit").
		Showing(playscenes.Any(deliverylog.UnseenCommit), crashes())
}

// silentWork is how long a loop may work on a backlog before its first request shows that.
func (x *execution) silentWork() time.Duration {
	if !playscenes.IsBacklog(x.Plan) {
		return 0
	}
	return (time.Duration(len(x.Plan.Keys)) * x.suite.timePerMessage).Round(time.Second)
}

// judgeTotalInTime counts the clean deliveries for a backlog to its time.
func (x *execution) judgeTotalInTime(ctx context.Context) error {
	if !x.scene.DrainsUntil.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, x.scene.DrainsUntil)
		defer cancel()
	}
	err := x.judgeTotal(ctx)
	if err != nil && x.scene.IsOverdue() {
		return playscenes.ErrLeftOut
	}
	return err
}

// asksTooMuch reports whether a backlog has failed for times that suit the other plans. Messages use up their deliveries while they
// wait behind a test's short ack timeout, and the kit hardly waits for a loop that holds messages back.
func (s *suite) asksTooMuch(o *playscenes.Outcome) bool {
	if o.Scene.DrainsUntil.IsZero() {
		return false
	}
	hasTimedOut := o.Violated() && !o.IsProof()
	return o.Log.Has(deliverylog.EndsDropped) || (s.buffersMessages && hasTimedOut)
}
