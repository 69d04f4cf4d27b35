package clients

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/effectonce/effectonce/chaos"
	"github.com/effectonce/effectonce/chaos/kafka"
)

// limit ends a test whose client never gets over the fault.
const limit = time.Minute

// scene is a topic with one partition, and one client that is broken.
type scene struct {
	*testing.T
	ctx    context.Context
	broker *kafka.Broker
	loop   loop
}

// consumer is one running loop.
type consumer struct {
	*kafka.Connection
	handled chan string
}

func TestFaultsReachClients(t *testing.T) {
	for fault, test := range map[string]func(scene){
		"commit refused": commitRefused, "reply lost": replyLost, "cut": cut, "session timeout": sessionTimeout,
		"leader moved": leaderMoved, "coordinator moved": coordinatorMoved, "node removed": nodeRemoved, "fetches fail": fetchesFail,
	} {
		for client, loop := range loops() {
			t.Run(fault+"/"+client, func(t *testing.T) {
				t.Parallel()
				ctx, cancel := context.WithTimeout(t.Context(), limit)
				defer cancel()
				broker, err := kafka.Start()
				if err != nil {
					t.Fatal(err)
				}
				defer func() {
					if err := broker.Close(); err != nil {
						t.Error(err)
					}
				}()
				if err := broker.CreateTopic(ctx, topic, 1); err != nil {
					t.Fatal(err)
				}
				// A client that begins at the newest message by default gets all of them.
				if err := broker.Commit(ctx, group, topic, map[int32]int64{0: 0}); err != nil {
					t.Fatal(err)
				}
				s := scene{t, ctx, broker, loop}
				s.publish(0, 3)
				test(s)
			})
		}
	}
}

// The broker never gets the offsets, so the next consumer begins at the start.
func commitRefused(s scene) {
	var last atomic.Int64
	first := s.start(kafka.Options{OnCommit: func(c kafka.Commit) chaos.Answer {
		last.Store(c.Offset)
		return chaos.Refuse
	}}, nil)
	first.expect(s, "m0")
	s.until("a commit is refused", func() bool { return last.Load() > 0 })
	first.Cut()
	s.expire(first)
	s.expectCommitted(0)
	s.start(kafka.Options{}, nil).expect(s, "m0", "m1", "m2")
}

// The broker has the offset. The client does not know it and commits again, or goes on.
func replyLost(s scene) {
	var asked, lost atomic.Int32
	c := s.start(kafka.Options{
		OnCommit: func(kafka.Commit) chaos.Answer {
			if asked.Add(1) == 1 {
				return chaos.LoseReply
			}
			return chaos.Pass
		},
		Committed: func(kafka.Commit) { lost.CompareAndSwap(0, asked.Load()) },
	}, nil)
	c.expect(s, "m0")
	s.until("all offsets are committed", func() bool { return s.committed() == 3 && lost.Load() > 0 })
	if lost.Load() != 1 {
		s.Errorf("the first commit that the broker took was number %d; it should be the one whose reply was lost", lost.Load())
	}
}

func cut(s scene) {
	var c *consumer
	ready := make(chan struct{})
	c = s.start(kafka.Options{}, func(value string) {
		<-ready
		if value == "m1" {
			c.Cut()
		}
	})
	close(ready)
	c.expect(s, "m0", "m1")
	s.expire(c)
	next := s.start(kafka.Options{}, nil)
	if got := s.next(next); got != "m0" && got != "m1" { // watermill commits by a timer, so m0 may come again
		s.Errorf("the next consumer begins with %s, but m1 was not committed", got)
	}
}

// Another consumer gets the message while the first one still handles it.
func sessionTimeout(s scene) {
	inHandler, goOn := make(chan struct{}, 1), make(chan struct{})
	first := s.startWith(late, kafka.Options{}, func(value string) {
		select {
		case inHandler <- struct{}{}: // the first message
			select {
			case <-goOn:
			case <-s.ctx.Done():
			}
		default:
		}
	})
	s.until("the handler works", func() bool { return len(inHandler) == 1 })
	second := s.start(kafka.Options{}, nil)
	var expired time.Time
	s.until("the second consumer gets a message", func() bool {
		if time.Since(expired) > time.Second { // again, because a client may notice it and join once more while its handler works
			s.expire(first)
			expired = time.Now()
		}
		return len(second.handled) > 0
	})
	second.expect(s, "m0")
	close(goOn)
	s.until("all offsets are committed", func() bool { return s.committed() == 3 })
}

func leaderMoved(s scene) {
	s.goesOnAfter(func() error { return s.broker.MoveLeader(topic, 0) })
}

func coordinatorMoved(s scene) {
	s.goesOnAfter(func() error { return s.broker.MoveCoordinator(group) })
}

func nodeRemoved(s scene) {
	s.goesOnAfter(func() error { return s.broker.RemoveNode(topic, 0) })
}

func fetchesFail(s scene) {
	s.goesOnAfter(func() error {
		failed, err := s.broker.FailFetches(topic, 0, 2)
		if err == nil {
			s.until("two fetches fail", func() bool { return failed() == 2 })
		}
		return err
	})
}

// goesOnAfter breaks the broker while a client waits for messages. The client must get the next ones and commit them.
func (s scene) goesOnAfter(fault func() error) {
	c := s.start(kafka.Options{}, nil)
	c.expect(s, "m0", "m1", "m2")
	s.until("all offsets are committed", func() bool { return s.committed() == 3 })
	if err := fault(); err != nil {
		s.Fatal(err)
	}
	s.publish(3, 4)
	c.expect(s, "m3")
	s.publish(4, 5) // sarama repeats a failed commit only with the next one
	for s.next(c) != "m4" {
	}
	s.until("the new offsets are committed", func() bool { return s.committed() == 5 })
}

func (s scene) start(o kafka.Options, handle func(value string)) *consumer {
	s.Helper()
	return s.startWith(soon, o, handle)
}

// startWith runs a loop, and runs it again if it returns, as a supervisor does.
func (s scene) startWith(heartbeat time.Duration, o kafka.Options, handle func(value string)) *consumer {
	s.Helper()
	connection, err := s.broker.Connect(o)
	if err != nil {
		s.Fatal(err)
	}
	c := &consumer{connection, make(chan string, 100)}
	ctx, stop := context.WithCancel(s.ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			s.loop(ctx, c.Brokers(), heartbeat, func(value string) {
				c.handled <- value
				if handle != nil {
					handle(value)
				}
			})
		}
	})
	s.Cleanup(func() {
		stop()
		c.Cut()
		running.Wait()
	})
	return c
}

func (s scene) next(c *consumer) string {
	s.Helper()
	select {
	case value := <-c.handled:
		return value
	case <-s.ctx.Done():
		s.Fatalf("no message came; joined %q, fetched %q", c.Joined(), c.Fetched())
		return ""
	}
}

func (c *consumer) expect(s scene, values ...string) {
	s.Helper()
	for _, want := range values {
		if got := s.next(c); got != want {
			s.Fatalf("got %s, want %s", got, want)
		}
	}
}

func (s scene) publish(from, to int) {
	s.Helper()
	for i := from; i < to; i++ {
		if _, err := s.broker.PublishRecord(s.ctx, &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, "m%d", i)}); err != nil {
			s.Fatal(err)
		}
	}
}

func (s scene) expire(c *consumer) {
	s.Helper()
	if err := c.Expire(s.ctx); err != nil {
		s.Fatal(err)
	}
}

func (s scene) committed() int64 {
	s.Helper()
	offsets, err := s.broker.Committed(s.ctx, group, topic)
	if err != nil {
		s.Fatal(err)
	}
	return offsets[0]
}

func (s scene) expectCommitted(want int64) {
	s.Helper()
	if got := s.committed(); got != want {
		s.Errorf("committed %d, want %d", got, want)
	}
}

func (s scene) until(what string, holds func() bool) {
	s.Helper()
	for !holds() {
		select {
		case <-s.ctx.Done():
			s.Fatalf("this did not happen within %v: %s", limit, what)
		case <-time.After(time.Millisecond):
		}
	}
}
