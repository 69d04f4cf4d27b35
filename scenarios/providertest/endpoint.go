package providertest

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
)

// Endpoint is how one worker reaches the provider. Give your code either field.
type Endpoint struct {
	// URL is a server on loopback, such as "http://127.0.0.1:4711". Your code may store it, and call it from another worker.
	URL string
	// Transport answers requests to every host, without a network. Prefer it: with it the kit can also let an effect panic, and
	// shut the program down right after one.
	Transport http.RoundTripper
}

type link struct {
	provider *service
	sink     observe.Sink
}

func open(alive context.Context, p *service) (Endpoint, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return Endpoint{}, fmt.Errorf("providertest: %w", err)
	}
	sink, until := observe.SinkOf(alive, listener.Addr().String())
	l := &link{p, sink}
	server := &http.Server{Handler: l}
	// net/http retries a request only on a reused connection. With keep-alives, a schedule would depend on the ones before it.
	server.SetKeepAlivesEnabled(false)
	go server.Serve(listener)
	context.AfterFunc(until, func() { _ = server.Close() })
	return Endpoint{URL: "http://" + listener.Addr().String(), Transport: l}, nil
}

func (l *link) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	const relayed = true
	if err := l.respond(w, r, relayed); err != nil {
		panic(http.ErrAbortHandler) // ends the connection without a response
	}
}

func (l *link) RoundTrip(r *http.Request) (*http.Response, error) {
	const relayed = false
	w := httptest.NewRecorder()
	if err := l.respond(w, r, relayed); err != nil {
		return nil, err
	}
	response := w.Result()
	response.Request = r
	return response, nil
}

func (l *link) respond(w http.ResponseWriter, r *http.Request, relayed bool) error {
	request, err := l.provider.read(r)
	if err != nil {
		return err
	}
	request.Relayed = relayed
	answer, err := l.sink(r.Context(), request)
	if err != nil {
		return err
	}
	maps.Copy(w.Header(), answer.Header)
	w.WriteHeader(answer.Status)
	_, _ = w.Write(answer.Body) // fails for a status without a body, and if the worker is gone
	return nil
}
