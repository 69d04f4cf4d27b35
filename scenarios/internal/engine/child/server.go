package child

import (
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// Server is a process that takes HTTP requests.
type Server struct {
	*Process
	port     string
	ready    func() error
	addr     string // set by ready
	open     atomic.Int64
	requests *http.Transport
}

// Readiness says when a server can take requests.
type Readiness struct {
	Path   string // empty: it accepts connections
	Within time.Duration
}

// A process gets a port below those that the kernel hands out, because a proxy could take one of those while it starts. Database
// servers get the ports above these.
const firstPort, ports = 10_000, 10_000

// reserved has the ports that processes of this test binary have got. One that starts does not listen yet.
var reserved sync.Map

func reservePort() (port string) {
	for range ports {
		port = strconv.Itoa(firstPort + rand.IntN(ports))
		if _, isTaken := reserved.LoadOrStore(port, true); isTaken {
			continue
		}
		if l, err := net.Listen("tcp", "127.0.0.1:"+port); err == nil && l.Close() == nil {
			break
		}
		reserved.Delete(port)
	}
	return port // if none is free, the process says so
}

// Serve starts a server. It does not wait for it.
func Serve(alive context.Context, command func(port string) (Command, Readiness)) *Server {
	s := &Server{port: reservePort(), requests: &http.Transport{DisableKeepAlives: true, DisableCompression: true}}
	c, readiness := command(s.port)
	const endsInstance = true
	s.Process = Start(alive, c, endsInstance)
	s.ready = sync.OnceValue(func() error { return s.await(alive, readiness) })
	go func() {
		<-s.gone
		reserved.Delete(s.port)
	}()
	s.Join(s)
	return s
}

// Ready implements [instance.Process].
func (s *Server) Ready(ctx context.Context) error {
	defer context.AfterFunc(ctx, s.Kill)()
	return s.ready()
}

func (s *Server) await(alive context.Context, r Readiness) error {
	ctx, cancel := context.WithTimeout(alive, r.Within)
	defer cancel()
	defer activity.Of(alive).AwaitStart()()
	why := ""
	for began := time.Now(); ; timeout.Pause(ctx, max(time.Millisecond, time.Since(began)/50)) {
		if err := s.Process.Ready(ctx); err != nil {
			return err
		}
		problem := s.probe(ctx, r.Path)
		switch {
		case problem == "":
			return nil
		case ctx.Err() == nil || why == "":
			why = problem
		default:
			s.witness.Prints(s.Excerpt, true)
			if err := s.Process.Ready(ctx); err != nil {
				return err
			}
			return fmt.Errorf("the command %q was not ready within %v (Command.ReadyWithin): %s", s.name, r.Within, why)
		}
	}
}

// probe says what keeps the server from being ready; empty: nothing does.
func (s *Server) probe(ctx context.Context, path string) (problem string) {
	conn := s.dial(ctx)
	if conn == nil {
		return "it does not listen on the port that the test gave it, " + s.port
	}
	s.addr = conn.RemoteAddr().String()
	if path == "" {
		awaitAccept(ctx, conn)
	}
	conn.Close()
	if s.Process.Ready(ctx) != nil {
		return "it has ended"
	}
	if path == "" {
		return ""
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.addr+path, nil)
	if err != nil {
		return err.Error()
	}
	a := s.send(request)
	if a.err != nil {
		return fmt.Sprintf("GET %s: %v", path, a.err)
	}
	if a.StatusCode/100 != 2 {
		return fmt.Sprintf("GET %s has the status %d", path, a.StatusCode)
	}
	return ""
}

// dial returns nil if nothing listens.
func (s *Server) dial(ctx context.Context) *net.TCPConn {
	for _, host := range []string{"127.0.0.1", "::1"} { // "localhost" is the second one for some runtimes
		if conn, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(host, s.port)); err == nil {
			return conn.(*net.TCPConn)
		}
	}
	return nil
}

// awaitAccept waits until the server itself has taken a connection. The kernel completes one as soon as the port is open, and
// gunicorn opens it before it loads the application. The connection ends without a request, so that no code of the team runs, and
// an HTTP server answers by closing it. One that never does counts as ready when its time is over.
func awaitAccept(ctx context.Context, conn *net.TCPConn) {
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if conn.CloseWrite() == nil {
		_, _ = conn.Read(make([]byte, 1)) // any result is an answer
	}
}

type answer struct {
	*http.Response
	body []byte
	err  error
}

// maxBodyBytes is more than a sender reads of a response.
const maxBodyBytes = 64 << 10

func (s *Server) send(r *http.Request) (a answer) {
	a.Response, a.err = s.requests.RoundTrip(r)
	if a.err != nil {
		return a
	}
	defer a.Body.Close()
	a.body, a.err = io.ReadAll(io.LimitReader(a.Body, maxBodyBytes))
	if a.err != nil {
		return a
	}
	_, a.err = io.Copy(io.Discard, a.Body)
	return a
}

// ServeHTTP passes a request on to the process. The request stays open after its context has ended, because the kit has to know when a
// process is idle.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := s.ready(); err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	out := r.Clone(context.WithoutCancel(r.Context()))
	out.RequestURI = ""
	out.URL.Scheme = "http"
	out.URL.Host = s.addr
	if out.Host == "example.com" { // which httptest makes up
		out.Host = ""
	}
	answered := make(chan answer, 1)
	s.open.Add(1)
	go func() {
		defer s.open.Add(-1)
		answered <- s.send(out)
	}()
	var a answer
	select {
	case a = <-answered:
	case <-r.Context().Done():
		a.err = r.Context().Err()
	}
	if a.err != nil {
		if r.Context().Err() == nil { // the log has to show a crash, and no error
			s.awaitDeath()
		}
		http.Error(w, "no response: "+a.err.Error(), http.StatusBadGateway)
		return
	}
	if a.StatusCode/100 != 2 {
		s.witness.Prints(s.Excerpt, true)
	}
	maps.Copy(w.Header(), a.Header)
	w.WriteHeader(a.StatusCode)
	_, _ = w.Write(a.body) // fails for a status without a body
}

// HasPort implements [instance.Process].
func (*Server) HasPort() bool { return true }

// IsIdle implements [instance.Process].
func (s *Server) IsIdle() bool {
	return s.open.Load() == 0 && s.Process.Ready(context.Background()) == nil
}
