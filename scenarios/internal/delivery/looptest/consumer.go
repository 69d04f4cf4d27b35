package looptest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// consumer is one instance of the team's loop.
type consumer struct {
	*rig.Program
	awaitsRebalance atomic.Bool                   // another consumer joins, and this one does not know it yet
	refusedWork     atomic.Pointer[instance.Stop] // the latest effect that the kit has failed with an error of the server
	wasRefused      atomic.Bool                   // a provider has refused a request to its address

	// The mutex of the execution guards the rest.
	lostCommitReplies map[int]*fault // by partition, the fault that makes the commit in progress lose its reply
	outage            instance.Event // the last fault of its network
	usesBucket        bool           // see [bucketWatcher]

	// Its requests to the database.
	requests   int // their count
	names      rig.RequestNames
	latestName plan.RequestName
	sessions   map[sessionID]*session

	// Its deliveries.
	newest *delivery                    // of any message
	latest map[*message]*delivery       // of each message
	owners map[*instance.Stop]*delivery // the delivery that each stop belongs to
}

const (
	// shutdownTimeout is how long a loop may take to end once its context has ended.
	shutdownTimeout = 5 * time.Second
	// outageDuration is longer than the retries of a driver.
	outageDuration = 500 * time.Millisecond
)

func (x *execution) startAll(ctx context.Context) error {
	for range x.Plan.Zones {
		x.startAnother(ctx)
	}
	return nil
}

func (x *execution) startAnother(ctx context.Context) {
	x.Mu.Lock()
	x.workers++
	worker := x.workers
	x.Mu.Unlock()
	x.start(ctx, worker)
}

// groupMember is a client whose broker shares partitions out among the consumers.
type groupMember interface {
	OnRebalance(notify func())
}

// topicUser is a client whose broker refuses a topic that nobody has created.
type topicUser interface {
	OnMissingTopic(notify func(name string))
}

// logMissingTopics logs each topic once, because a client asks again and again.
func (x *execution) logMissingTopics(client topicUser, worker int) {
	var logged sync.Map
	client.OnMissingTopic(func(name string) {
		if _, isLogged := logged.LoadOrStore(name, true); !isLogged {
			x.Log(deliverylog.Event{Worker: worker, What: deliverylog.TopicMissing, Detail: name})
		}
	})
}

// start starts a consumer. When it dies or its loop returns, another one follows.
func (x *execution) start(ctx context.Context, worker int) {
	c := &consumer{
		lostCommitReplies: map[int]*fault{},
		names:             rig.RequestNames{},
		sessions:          map[sessionID]*session{},
		latest:            map[*message]*delivery{},
		owners:            map[*instance.Stop]*delivery{},
	}
	c.Program = x.Connect(ctx, worker, x.hooksOf(ctx, c))
	if c.Program == nil {
		return
	}
	c.Client.OnRequest(func(name string, hasReply bool) (bool, bool) { return x.atBrokerRequest(c, name, hasReply) })
	if client, is := c.Client.(bucketWatcher); is {
		client.OnBucketReply(func(name, reply string, content []byte) { x.logBucketRequest(c, name, reply, content) })
	}
	if client, is := c.Client.(groupMember); is {
		client.OnRebalance(func() {
			x.Log(deliverylog.Event{Worker: worker, What: deliverylog.Rebalance})
			c.awaitsRebalance.Store(false)
		})
	}
	if client, is := c.Client.(topicUser); is {
		x.logMissingTopics(client, worker)
	}
	env := adapters.LoopEnv{Env: c.Env, Client: c.Client, Message: func(value []byte) adapters.Message { return x.receive(c, value) }}
	env.Alive = observe.WithSink(env.Alive, x.planCtx, func(ctx context.Context, r *observe.Request) (*observe.Answer, error) {
		return x.toProvider(ctx, x.callerOf(c, r), r)
	})
	x.Supervise(ctx, c, rig.Service{Env: env, Restart: func() { x.start(ctx, worker) }, Script: instance.Script{
		Lasts:    outageDuration,
		Decide:   func(s *instance.Stop) plan.Fault { return x.decide(ctx, c, s) },
		Log:      func(e instance.Event) { x.logStop(c, e) },
		Returned: func(err error) { x.returned(c, err) },
	}})
}

// returned notes why a loop has returned. The caller holds x.Mu.
func (x *execution) returned(c *consumer, err error) {
	if _, panicked := errors.AsType[instance.PanicError](err); panicked && c.newest != nil {
		x.Add(c.newest.event(deliverylog.LoopPanicked, ""))
	}
	if err != nil && !c.Asked {
		x.loopError = cmp.Or(x.loopError, err.Error())
	}
}

func (x *execution) killAll() {
	for _, c := range x.Dismiss(deliverylog.WorkerCrashed) {
		c.Kill()
	}
}

// shutDownAll asks the consumers to end, so that they commit what they have finished. It kills those that do not end in time.
func (x *execution) shutDownAll(ctx context.Context) {
	for _, c := range x.Dismiss(deliverylog.ContextEnded) {
		c.Call.Cancel()
	}
	if !x.wait(ctx, shutdownTimeout, func() bool { return len(x.Running()) == 0 }) {
		x.Misused("your loop did not return within %v after its context had ended; pass the context to everything that waits, and close the client", shutdownTimeout)
		x.killOverdue()
	}
}

// killOverdue kills the consumers that were asked to end and still run, as a supervisor does after the grace period.
func (x *execution) killOverdue() {
	for _, c := range rig.Locked(&x.Mu, x.Running) {
		if rig.Locked(&x.Mu, func() bool { return c.Asked }) {
			x.suite.NotChecked(fmt.Sprintf("the end of an orderly stop that took more than %v; the kit killed the consumer, as a supervisor does", shutdownTimeout))
			x.Log(deliverylog.Event{Worker: c.Env.Worker, What: deliverylog.WorkerCrashed})
			c.Kill()
		}
	}
}

// closeAll also waits for a crashed server, so that it is back before the next plan begins.
func (x *execution) closeAll(ctx context.Context) error {
	err := x.CloseAll(ctx)
	x.server.Lock()
	defer x.server.Unlock()
	return err
}
