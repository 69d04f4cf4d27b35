// Package callsite finds the line of the user's code that has sent a request. It watches the connections of the clients that the
// kit opens: pgx, database/sql and go-redis write a request on the goroutine of its caller.
package callsite

import (
	"context"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
)

// Recorder has the connections of the workers that were opened with one context.
type Recorder struct {
	connections sync.Map      // by their ports
	files       sync.Map      // caches the name under which a failure shows each source file
	adapter     sync.Map      // says for each line on the way to a wrapper's work whether it belongs to the test's adapter
	layout      func() layout // tells the user's files from those of libraries
}

type ports struct{ client, server int }

type recorderKey struct{}

// Record returns a context whose workers note their callers. That takes a stack trace for each request, so only the replay of a
// failed plan asks for it, whose steps the user reads.
func Record(ctx context.Context) context.Context {
	return With(ctx, &Recorder{layout: sync.OnceValue(findLayout)})
}

// With passes a recorder on to another context.
func With(ctx context.Context, r *Recorder) context.Context {
	return context.WithValue(ctx, recorderKey{}, r)
}

// Of returns the recorder of a context, or nil.
func Of(ctx context.Context) *Recorder {
	r, _ := ctx.Value(recorderKey{}).(*Recorder)
	return r
}

// Dial opens a connection.
type Dial = func(ctx context.Context, network, addr string) (net.Conn, error)

// Watch returns a function that dials like dial, and whose connections note their callers. Without a recorder, it
// returns dial.
func (r *Recorder) Watch(dial Dial) Dial {
	if r == nil {
		return dial
	}
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		dialled, err := dial(ctx, network, addr)
		tcp, isTCP := dialled.(*net.TCPConn)
		if !isTCP {
			return dialled, err
		}
		c := &connection{TCPConn: tcp}
		r.connections.Store(ports{tcp.LocalAddr().(*net.TCPAddr).Port, tcp.RemoteAddr().(*net.TCPAddr).Port}, c)
		return c, nil
	}
}

// Callers returns the user's lines that led to the last write between two ports, the innermost first.
func (r *Recorder) Callers(client, server int) Callers {
	c, isWatched := r.connections.Load(ports{client, server})
	if !isWatched {
		return nil
	}
	stack := c.(*connection).stack.Load()
	if stack == nil {
		return nil
	}
	return r.ownLines(*stack)
}

// Here returns the user's lines on the stack of this goroutine.
func (r *Recorder) Here() Callers { return r.ownLines(currentStack()) }

// maxFrames is more frames than a driver and an ORM have together.
const maxFrames = 128

// connection notes who writes to it. It embeds the TCP connection, and not net.Conn, because drivers use the socket to check whether
// it is alive.
type connection struct {
	*net.TCPConn
	stack atomic.Pointer[[]uintptr] // of the last write
}

func (c *connection) Write(b []byte) (int, error) {
	c.stack.Store(new(currentStack()))
	return c.TCPConn.Write(b)
}

func currentStack() []uintptr {
	stack := make([]uintptr, maxFrames)
	return stack[:runtime.Callers(1, stack)]
}
