//go:build unix

package postgres

import (
	"io"
	"net"
	"testing"
	"time"
)

// pair returns both ends of a connection.
func pair(t *testing.T) (client, server net.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client, err = net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	server, err = l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close(); server.Close() })
	return client, server
}

// eventually repeats a check, because a packet takes a moment to cross the loopback.
func eventually(t *testing.T, what string, is func() bool) {
	t.Helper()
	tick, end := time.NewTicker(time.Millisecond), time.After(10*time.Second)
	defer tick.Stop()
	for !is() {
		select {
		case <-tick.C:
		case <-end:
			t.Fatalf("not detected: %s", what)
		}
	}
}

func TestClosedByServerDetectsDeadConnection(t *testing.T) {
	client, server := pair(t)
	if closedByServer(client) {
		t.Fatal("an idle connection counts as dead")
	}
	server.Close()
	eventually(t, "the end of the stream", func() bool { return closedByServer(client) })

	client, server = pair(t)
	if _, err := io.WriteString(server, "E"); err != nil {
		t.Fatal(err)
	}
	eventually(t, "an unrequested error message", func() bool { return closedByServer(client) })

	client, server = pair(t)
	if _, err := io.WriteString(server, "N"); err != nil {
		t.Fatal(err)
	}
	server.Close()
	eventually(t, "a warning before the end of the stream", func() bool { return closedByServer(client) })

	client.Close()
	if !closedByServer(client) {
		t.Fatal("a closed connection counts as alive")
	}
}

func TestClosedByServerDoesNotBlock(t *testing.T) {
	client, server := pair(t)
	reading, read := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(read)
		close(reading)
		_, _ = client.Read(make([]byte, 1))
	}()
	<-reading
	looked := make(chan bool, 1)
	// The reader may not block in Read yet when the first check runs. A thousand checks take long enough.
	go func() {
		dead := false
		for range 1000 {
			dead = dead || closedByServer(client)
		}
		looked <- dead
	}()
	select {
	case dead := <-looked:
		if dead {
			t.Error("an idle connection counts as dead")
		}
	case <-time.After(10 * time.Second):
		t.Error("closedByServer waits for the reader")
	}
	server.Close()
	<-read
}
