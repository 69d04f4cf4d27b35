// Package providertest stands for an HTTP service that your code calls, such as a payment or mail provider. Its requests are
// effects: the kit counts them, schedules them between database requests, fails them, and loses their responses.
//
// scenarios/manual/http.md has a whole test.
package providertest

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
)

// Provider says how the service behaves. Every field is optional, and each function can read the request's body.
//
// If the provider keeps separate keys for each path, let Key return the path together with the key. If it is meant to drop a
// second request, such as a repeated alert, let Effect return "" for that request. In the test of a loop, a request must carry
// the message's id in its URL, a header or its body. The kit reads only the first MiB of a gzipped body.
type Provider struct {
	// Answer writes the response. A request counts as executed if the status is below 300. By default the response is "{}".
	Answer http.HandlerFunc
	// Effect names the effect of a request, or returns "" if it has none. A message must have each of its effects once. By default
	// the name is the method and the path without ids, and GET, HEAD and OPTIONS have no effect.
	Effect func(*http.Request) string
	// Key returns the idempotency key of a request, if the service honours one. A request with a known key gets the first response
	// again and has no effect. With Key, these rules hold:
	//   - An effect under two keys is DOUBLED, even after a crash.
	//   - If your code sends no key at all, each repeat of an effect is DOUBLED.
	//   - If two requests share a key, and their URLs or bodies name different messages, the second effect is LOST.
	//   - Messages may share the key of an effect that only the first of them asks for when nothing fails, such as a welcome mail.
	Key func(*http.Request) string
	// Keyless reports that the service honours no key for this request, although it does for others.
	Keyless func(*http.Request) bool
	_       struct{}
}

type service struct {
	Provider
	observed observe.Provider
}

// New returns the provider in the form of a database, so that [scenarios.Both] can join it with yours.
func New(p Provider) scenarios.Database[Endpoint] {
	s := &service{p, observe.Provider{HonoursKeys: p.Key != nil, NamesEffects: p.Effect != nil}}
	return scenarios.Database[Endpoint]{Connect: func(alive context.Context, _ string, _ []string) (Endpoint, error) {
		return open(alive, s)
	}}
}

func (p *service) read(r *http.Request) (*observe.Request, error) {
	secrets.KnowRequest(r)
	var body []byte
	if r.Body != nil {
		defer r.Body.Close()
		var err error
		if body, err = io.ReadAll(r.Body); err != nil {
			return nil, err
		}
	}
	// Each function of the Provider may read the body, so each gets its own copy of the request.
	fresh := func() *http.Request {
		c := r.Clone(r.Context())
		c.Body = io.NopCloser(bytes.NewReader(body))
		return c
	}
	request := &observe.Request{
		To:         &p.observed,
		NeedsNoKey: p.Keyless != nil && p.Keyless(fresh()),
		Line:       r.Method + " " + r.URL.Path,
		Text:       fmt.Appendf(nil, "%s %v %s", r.URL, r.Header, body),           // may name the message in a header
		Content:    fmt.Appendf(nil, "%s %s", r.URL.RequestURI(), unzipped(body)), // is the same for equal requests
		Execute:    func() *observe.Answer { return p.answer(fresh()) },
	}
	if p.Effect != nil {
		request.Effect = p.Effect(fresh())
	} else if r.Method != http.MethodGet && r.Method != http.MethodHead && r.Method != http.MethodOptions {
		request.Effect = request.Line // the test replaces the ids in it, because only it knows them
	}
	if p.Key != nil && !request.NeedsNoKey {
		request.Key = p.Key(fresh())
	}
	return request, nil
}

const maxUnzipped = 1 << 20

func unzipped(body []byte) []byte {
	r, err := gzip.NewReader(bytes.NewReader(body))
	if err != nil {
		return body
	}
	plain, err := io.ReadAll(io.LimitReader(r, maxUnzipped))
	if err != nil {
		return body
	}
	return plain
}

func (p Provider) answer(r *http.Request) *observe.Answer {
	if p.Answer == nil {
		return &observe.Answer{Status: http.StatusOK, Header: http.Header{"Content-Type": {"application/json"}}, Body: []byte("{}")}
	}
	w := httptest.NewRecorder()
	p.Answer(w, r)
	return &observe.Answer{Status: w.Code, Header: w.Header(), Body: w.Body.Bytes()}
}
