package handlertest

import (
	"context"
	"fmt"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// warmEffects count nothing.
type warmEffects struct{ of *delivery }

func (w warmEffects) Apply(ctx context.Context) error { return ctx.Err() }
func (w warmEffects) ApplyTx(_ context.Context, insert func(string) error) error {
	return insert(w.of.statement())
}
func (w warmEffects) Statement() string { return w.of.statement() }
func (w warmEffects) PutAside()         {}

const warmBody = `{"amount": 0}`

// warmUp has a new consumer handle a message that nobody counts. So its connections are open and its statements prepared
// before the first delivery that matters. What the handler returns is not judged here: the scenes do that.
func (s *suite) warmUp(ctx context.Context, c *consumer) error {
	x := &execution{suite: s, ids: []string{playscenes.NewID()}}
	m := adapters.NewMessage(x.ids[0], []byte(warmBody), warmEffects{&delivery{of: x, number: 1, message: 1}})
	err := timeout.Run(ctx, s.patience(), func(ctx context.Context) error {
		_ = c.handle(ctx, m)
		return nil
	})
	if err != nil && ctx.Err() != nil {
		return ctx.Err()
	}
	return nil
}

// maxRequests bounds the requests of a delivery that are lost, one after the other.
const maxRequests = 12

// learnRequests finds out which requests an undisturbed delivery makes. Its last one tells whether the server has done all
// that it was asked, see [suite.isLast].
func (s *suite) learnRequests(ctx context.Context) error {
	if s.Harness.Upstream == "" {
		return nil
	}
	c, err := s.open(ctx, 1)
	if err != nil {
		return err
	}
	defer c.close(ctx)
	for range 2 { // a driver may prepare its statements at their second use
		if err := s.warmUp(ctx, c); err != nil {
			return err
		}
	}
	before := c.proxy.Requests()
	if err := s.warmUp(ctx, c); err != nil {
		return err
	}
	for request := 1; request <= min(c.proxy.Requests()-before, maxRequests); request++ {
		name, err := s.nameOf(ctx, c, request)
		if err != nil {
			return err
		}
		if name != "" {
			s.requests = append(s.requests, name)
		}
	}
	return nil
}

// nameOf names one request of an undisturbed delivery. A BatchCut after so many commands breaks nothing, but sees the request.
func (s *suite) nameOf(ctx context.Context, c *consumer, request int) (string, error) {
	const moreThanAnyBatch = 1 << 20
	armed, err := c.proxy.Arm(proxy.Fault{Kind: proxy.BatchCut, Request: request, Commands: moreThanAnyBatch})
	if err != nil {
		return "", fmt.Errorf("scenarios: %s: %w", s.Harness.Name, err)
	}
	err = s.warmUp(ctx, c)
	armed.Disarm()
	return armed.State().Request, err
}
