package redistest

import (
	"context"
	"net"
	"time"

	"github.com/redis/go-redis/v9"
)

// subscriberTimeout is far above the 100 ms after which a subscription dials again.
const subscriberTimeout = 5 * time.Second

// newClient returns the client of one worker. When the worker ends, its connections close and its commands fail.
//
// The client itself stays open while a subscription still dials. Close would end the subscription's channel, and code that is still
// shutting down does not expect that: asynq panics. So a subscription that nobody closes lasts as long as the process.
func newClient(alive context.Context, o *redis.Options) *redis.Client {
	client := redis.NewClient(o)
	hook := &shutdownHook{alive: alive, dialled: make(chan struct{}, 1)}
	client.AddHook(hook)
	context.AfterFunc(alive, func() {
		hook.awaitSubscribers()
		_ = client.Close()
	})
	return client
}

// shutdownHook is a [redis.Hook] that makes dials and commands fail once the worker has ended.
type shutdownHook struct {
	alive   context.Context
	dialled chan struct{} // signals a dial after the worker's end
}

// awaitSubscribers returns once nothing has dialled for subscriberTimeout.
func (h *shutdownHook) awaitSubscribers() {
	for {
		select {
		case <-h.dialled:
		case <-time.After(subscriberTimeout):
			return
		}
	}
}

func (h *shutdownHook) DialHook(dial redis.DialHook) redis.DialHook {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		if h.alive.Err() != nil {
			select {
			case h.dialled <- struct{}{}:
			default:
			}
			return nil, net.ErrClosed
		}
		conn, err := dial(ctx, network, addr)
		if err == nil {
			context.AfterFunc(h.alive, func() { _ = conn.Close() })
		}
		return conn, err
	}
}

func (h *shutdownHook) ProcessHook(process redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if h.alive.Err() != nil {
			return redis.ErrClosed
		}
		return process(ctx, cmd)
	}
}

func (h *shutdownHook) ProcessPipelineHook(process redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		if h.alive.Err() == nil {
			return process(ctx, cmds)
		}
		for _, cmd := range cmds {
			cmd.SetErr(redis.ErrClosed)
		}
		return redis.ErrClosed
	}
}
