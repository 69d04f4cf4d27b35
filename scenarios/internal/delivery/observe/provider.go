package observe

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/envelope"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Provider is one service. It has its own idempotency keys.
type Provider struct {
	HonoursKeys  bool
	NamesEffects bool // the test does that, and not the path
}

// Request is an HTTP request of the code under test to its provider.
type Request struct {
	To      *Provider
	Line    string // the method and the path
	Text    []byte // all of it, to find the message that it belongs to
	Effect  string // its name; empty: it is no effect
	Key     string // an idempotency key that the provider honours
	Relayed bool   // see [instance.Stop]
	Execute func() *Answer
	// NeedsNoKey is the test's word that the provider honours none for this request.
	NeedsNoKey bool
	// NamesSomebody says that Text has the id of a message or of its customer.
	NamesSomebody bool
	// Content is the URL and the body. It lacks the headers, because equal requests may carry different trace ids.
	Content []byte
	// Messages has the numbers of the messages that Content names.
	Messages []int

	answeredAs []int // the Messages of the earlier request whose response this one got
	lacksKey   bool  // the provider honours keys, and gets none from this code
}

// WasDroppedFor reports whether the provider ignored what the request asked for a message, because a request for other
// messages had used its key. The message is still owed that effect.
func (r *Request) WasDroppedFor(message int) bool {
	return len(r.answeredAs) > 0 && slices.Contains(r.Messages, message) && !slices.Contains(r.answeredAs, message)
}

// Answer is the provider's response.
type Answer struct {
	Status int
	Header http.Header
	Body   []byte
}

// Sink takes the requests of one worker. After an error the worker gets no response.
type Sink func(context.Context, *Request) (*Answer, error)

type sinkKey struct{}

type sinkValue struct {
	sink  Sink
	until context.Context
}

// WithSink returns the context for Env.Alive, by which a provider finds the executor of its worker. The worker may store its
// provider's address, so that stays open until the other context ends.
func WithSink(alive, until context.Context, s Sink) context.Context {
	return context.WithValue(alive, sinkKey{}, sinkValue{s, until})
}

// SinkOf returns the sink for a worker's address, and a context that ends when the address may close. Outside of workers, requests
// are only answered.
func SinkOf(alive context.Context, address string) (_ Sink, until context.Context) {
	found, isWorker := alive.Value(sinkKey{}).(sinkValue)
	if !isWorker {
		return func(_ context.Context, r *Request) (*Answer, error) { return r.Execute(), nil }, alive
	}
	instance.HostOf(alive).AddAddress(envelope.Of([]byte(address)))
	return found.sink, found.until
}

// Keys is what the providers remember in one plan.
type Keys struct {
	mu      sync.Mutex
	answers map[key]firstUse
}

type firstUse struct {
	answer   *Answer
	messages []int
}

type key struct {
	at   *Provider // nil: the effect is announced
	text string
}

var errReplyLost = errors.New("the connection ended before the response (injected by effectonce)")

// Send schedules, breaks and counts a request. A failed effect is a response with status 503, because code forgets to check that.
func (c Counter) Send(ctx context.Context, r *Request) (answer *Answer, err error) {
	err = c.around(ctx, instance.Stop{Name: r.Effect, External: true, Remote: true, Relayed: r.Relayed}, func(before *instance.Stop) error {
		c.call = before.Sent()
		c.log(deliverylog.Statement, r.Line)
		if r.Effect == "" {
			answer = r.Execute()
		} else {
			answer = c.execute(r)
		}
		if r.WasDroppedFor(c.Message) {
			c.log(deliverylog.EffectExpected, r.Effect)
		}
		if before.Fault == plan.EffectReplyLost {
			return errReplyLost
		}
		return nil
	})
	switch {
	case errors.Is(err, instance.ErrEffectFailed):
		return &Answer{Status: http.StatusServiceUnavailable, Header: http.Header{}, Body: []byte(err.Error())}, nil
	case errors.Is(err, errReplyLost), err == nil && r.Relayed && ctx.Err() != nil:
		c.log(deliverylog.LostReply, r.Line)
	}
	return answer, err
}

// execute makes an external effect, unless the provider knows its key or refuses it.
func (c Counter) execute(r *Request) *Answer {
	name := r.Effect
	k := key{r.To, r.Key}
	c.Keys.mu.Lock()
	defer c.Keys.mu.Unlock()
	if first, isKnown := c.Keys.answers[k]; isKnown {
		c.log(deliverylog.EffectReplayed, name)
		r.answeredAs = first.messages
		return first.answer
	}
	answer := r.Execute()
	switch {
	case answer.Status >= http.StatusMultipleChoices:
		c.log(deliverylog.EffectFails, name)
	case r.Key == "":
		if r.lacksKey {
			c.log(deliverylog.KeyMissing, name)
		}
		c.log(deliverylog.EffectApplied, name)
	default:
		if c.Keys.answers == nil {
			c.Keys.answers = map[key]firstUse{}
		}
		c.Keys.answers[k] = firstUse{answer, r.Messages}
		c.log(deliverylog.KeyedEffect, name)
	}
	return answer
}
