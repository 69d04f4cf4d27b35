package handlertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/intime"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// program is the code under test: a handler, or a consume loop.
type program interface {
	// open runs the code that starts a consumer. A loop's messages begin at an offset, unless that is zero.
	open(ctx context.Context, c *consumer, env adapters.Env, offset int64) error
	// awaitReady waits until a consumer can take a message. After an error, the consumer is closed.
	awaitReady(ctx context.Context, c *consumer, launchBegan time.Time) error
	// deliver returns nil if the code has acknowledged the message.
	deliver(context.Context, *delivery, adapters.Message) error

	// facts are logged for each message, so that the judge knows what kind of code has handled it.
	facts() []deliverylog.Step
	// worksSlowly reports whether the code is known to spend much of a clean delivery without a request.
	worksSlowly() bool
	// isCrashedWhenSilent reports whether the kit ends a delivery after a long silence. Such a crash must not be mistaken
	// for a worker that wakes up.
	isCrashedWhenSilent() bool
}

type handlerProgram struct{ *suite }

func (s handlerProgram) open(ctx context.Context, c *consumer, env adapters.Env, _ int64) error {
	err := timeout.Call(ctx, func(ctx context.Context) (err error) {
		defer func() {
			switch p := recover().(type) {
			case nil:
			case OpenError:
				err = p.error
			default: // as an error, its text is masked
				err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
			}
		}()
		c.handle, err = s.OpenHandler(ctx, env)
		if err == nil && c.handle == nil {
			err = errors.New("the harness returned neither a handler nor an error")
		}
		return err
	})
	if err != nil {
		return s.errorOfOpen(cmp.Or(c.AwaitProcesses(ctx), err))
	}
	return nil
}

func (s handlerProgram) awaitReady(ctx context.Context, c *consumer, launchBegan time.Time) error {
	launched := time.Since(launchBegan)
	if err := c.AwaitProcesses(ctx); err != nil {
		return errors.Join(s.errorOfOpen(err), c.Close(ctx))
	}
	if c.HasProcesses() {
		s.noteStart(time.Since(launchBegan))
		s.workers.standby.noteStart(c, launched, time.Since(launchBegan))
	}
	return nil
}

// errOpen may only mean that the server has no room for the workers of all lanes. So a plan that meets it there runs again alone.
var errOpen = errors.New("open the handler")

func (s handlerProgram) errorOfOpen(why error) error { return s.Errorf("%w: %w", errOpen, why) }

func (s handlerProgram) deliver(ctx context.Context, d *delivery, m adapters.Message) error {
	if !s.http.isMiddleware.Load() { // its client meets the rival once the request is built
		d.meet()
	}
	err := d.consumer.handle(ctx, m)
	_ = d.At(ctx, &instance.Stop{Point: plan.AfterComplete}) // the stop after a watched effect that was the last request
	return err
}

func (handlerProgram) facts() []deliverylog.Step { return nil }
func (s handlerProgram) worksSlowly() bool       { return s.clean.workTime >= intime.SlowDelivery }
func (handlerProgram) isCrashedWhenSilent() bool { return false }

type loopProgram struct{ *Loop }

func (l loopProgram) open(ctx context.Context, c *consumer, env adapters.Env, offset int64) (err error) {
	c.loop, err = l.Start(ctx, adapters.LoopEnv{Env: env, Message: c.receive}, offset)
	return err
}

// awaitReady returns at once, because the loop's broker keeps a message until the loop fetches it.
func (loopProgram) awaitReady(context.Context, *consumer, time.Time) error { return nil }

// deliver ignores the message, because the broker needs it in another form; see [execution.outgoing].
func (loopProgram) deliver(ctx context.Context, d *delivery, _ adapters.Message) error {
	return d.consume(ctx)
}

func (loopProgram) facts() []deliverylog.Step { return []deliverylog.Step{deliverylog.InLoop} }

// worksSlowly is false, because the silence of a loop may be a wait for its broker.
func (loopProgram) worksSlowly() bool { return false }

// isCrashedWhenSilent is true; see [delivery.awaitEnd].
func (loopProgram) isCrashedWhenSilent() bool { return true }
