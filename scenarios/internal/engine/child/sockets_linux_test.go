package child

import (
	"fmt"
	"net"
	"testing"

	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
)

func TestConnectionIsTracedToItsProcess(t *testing.T) {
	server, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	port := server.Addr().(*net.TCPAddr).Port
	nextClient := func() int {
		conn, err := server.Accept()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return conn.RemoteAddr().(*net.TCPAddr).Port
	}
	// The descendant leaves the process group, as the work horse of RQ does.
	worker := startEchoer(t, fmt.Sprintf(`exec setsid -f -w bash -c 'exec 3<>/dev/tcp/127.0.0.1/%d; exec cat'`, port), nil)
	ofWorker := nextClient()
	startEchoer(t, fmt.Sprintf(`exec bash -c 'exec 3<>/dev/tcp/127.0.0.1/%d; exec cat'`, port), nil)
	ofOther := nextClient()
	for name, c := range map[string]struct{ got, want instance.Origin }{
		"of its own":          {worker.origin(ofWorker, port), instance.Portless},
		"of another process":  {worker.origin(ofOther, port), instance.NotPortless},
		"that does not exist": {worker.origin(ofWorker, 1), instance.UnknownOrigin},
	} {
		if c.got != c.want {
			t.Errorf("a connection %s has the origin %d, want %d", name, c.got, c.want)
		}
	}
}
