package handlertest

import (
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strings"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// No server stands between the kit's client and a middleware. This file has what a server would add.

// recordingWriter has the methods of each writer that [Serve] passes.
type recordingWriter interface {
	http.ResponseWriter
	http.Flusher
	io.StringWriter
}

// deadlineWriter accepts the deadlines of an [http.ResponseController]. They never expire, because no read or write can block.
type deadlineWriter struct{ recordingWriter }

func (deadlineWriter) SetReadDeadline(time.Time) error  { return nil }
func (deadlineWriter) SetWriteDeadline(time.Time) error { return nil }

func withDeadlines(app http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		app.ServeHTTP(deadlineWriter{w.(recordingWriter)}, r)
	})
}

// contentTypeOf sniffs a missing type. net/http does that after WriteHeader, too, but httptest's recorder does not.
func contentTypeOf(header http.Header, body []byte) string {
	_, isStated := header["Content-Type"]
	isEncoded := header.Get("Content-Encoding") != "" || header.Get("Transfer-Encoding") != ""
	if isStated || isEncoded || len(body) == 0 {
		return header.Get("Content-Type")
	}
	return http.DetectContentType(body)
}

// remoteAddr gives each delivery of a message its own port, because a client retries on a new connection.
func (d *delivery) remoteAddr() string {
	const firstPort, ports = 49152, 16384 // the ephemeral range
	return fmt.Sprint("192.0.2.1:", firstPort+d.parts[0].number%ports)
}

const fiberGap = "a key or a body that is kept without a copy, because fiber reuses its buffers on a server, but not in its adaptor"

// noteFiber knows fiber by the context that its adaptor passes to the endpoint.
func (s *suite) noteFiber(r *http.Request) {
	if strings.HasSuffix(reflect.TypeOf(r.Context()).String(), "fasthttp.RequestCtx") {
		s.NotChecked(s.Note(note.Untested, fiberGap))
	}
}
