package shortage_test

import (
	"errors"
	"iter"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/effectonce/effectonce/chaos/shortage"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// limitedListener has no file descriptor for its first connection.
type limitedListener struct {
	net.Listener
	t       *testing.T
	refusal error
}

func (l *limitedListener) Accept() (net.Conn, error) {
	if l.refusal != nil {
		return l.Listener.Accept()
	}
	var usual syscall.Rlimit
	must(l.t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &usual))
	must(l.t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: 0, Max: usual.Max}))
	conn, err := l.Listener.Accept()
	must(l.t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &usual))
	l.refusal = err
	return conn, err
}

func TestAcceptOutlastsShortage(t *testing.T) {
	began := time.Now()
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	client, err := net.Dial("tcp", socket.Addr().String())
	must(t, err)
	defer client.Close()

	listener := &limitedListener{Listener: socket, t: t}
	accept, stop := iter.Pull(shortage.Clients(listener))
	defer stop()
	conn, ok := accept()
	if !ok {
		t.Fatal("the shortage ended the loop")
	}
	defer conn.Close()
	if !errors.Is(listener.refusal, syscall.EMFILE) {
		t.Fatalf("the first attempt ended with %v", listener.refusal)
	}
	if shortage.Since(began) == nil {
		t.Error("the shortage was not noted")
	}

	must(t, socket.Close())
	if _, ok := accept(); ok {
		t.Error("a closed listener yielded a connection")
	}
}
