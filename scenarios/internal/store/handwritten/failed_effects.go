package handwritten

import (
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// FailedEffects names the plans that let the effect return an error inside the store's call. No message fails more often than
// [plan.MostEffectFailures].
const FailedEffects = "a message whose effect has failed is handled again"

// failedEffects fails a handler before and after its write, at its first try and at all tries of a call. The message then comes
// to the same worker, which may have cached it, and to another one.
func (b *planBuilder) failedEffects() {
	faults := []plan.Step{
		{Fault: plan.HandlerFailed},
		{Fault: plan.HandlerFailed, Point: plan.AfterEffect},
		{Fault: plan.Poisoned},
	}
	b.useMessages(len(faults))
	for range plan.MostEffectFailures {
		for i, f := range faults {
			b.key = i + 1
			b.begin(1)
			b.finish(1)
			b.last().Fault, b.last().Point = f.Fault, f.Point
		}
		b.awaitRetry()
	}
	b.deliverEach(1)
	b.deliverEach(2)
}

// lateFailure fails the effect of a worker whose message was taken over. Its clean-up must spare the successor's claim, and DONE.
func (b *planBuilder) lateFailure() {
	b.useMessages(2)
	b.onMessage(1, func() { b.begin(1) })
	b.onMessage(2, func() { b.begin(1) })
	b.endLease()
	b.longLease = b.RealTime
	for b.key = 1; b.key <= 2; b.key++ {
		b.begin(2)
		if b.key == 2 {
			b.finish(2)
		}
		b.finish(1)
		b.last().Fault = plan.HandlerFailed
		b.begin(3)
	}
}

// failureInBatch fails the first, the middle and the last message of a batch.
func (b *planBuilder) failureInBatch() {
	const size = 3
	b.useMessages(size * size)
	for batch := range size {
		for place := range size {
			b.key = size*batch + place + 1
			b.begin(1)
			b.last().Batch = batch + 1
			if place == batch {
				b.last().Fault = plan.Poisoned
			}
		}
	}
	b.awaitRetry()
	b.deliverEach(2)
}

// failuresAtOnce lets two workers get a message whose handler fails for both, so that neither may call it a duplicate.
func (b *planBuilder) failuresAtOnce() {
	const messages = 8
	b.useMessages(messages)
	for b.key = 1; b.key <= messages; b.key++ {
		for worker := 1; worker <= plan.MostEffectFailures; worker++ {
			b.begin(worker)
			b.last().Fault = plan.Poisoned
		}
		b.moveClock(time.Millisecond) // ends the round
	}
	b.awaitRetry()
	b.deliverEach(1)
}

// awaitRetry moves the clock until a failed message can be handled again.
func (b *planBuilder) awaitRetry() {
	if b.OneCall != model.ApplyOnce {
		b.endAnyLease()
	}
}

func (b *planBuilder) deliverEach(worker int) {
	for b.key = 1; b.key <= len(b.p.Keys); b.key++ {
		b.begin(worker)
		b.finish(worker)
	}
}
