package nats

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/effectonce/effectonce/chaos/shortage"
)

const (
	readyTimeout = 30 * time.Second // a loaded machine may need seconds
	// requestTimeout ends requests of this package whose caller sets no time limit.
	requestTimeout = 10 * time.Second
	// ackTimeout is shorter, because the server does not answer the ack of a message that it has forgotten.
	ackTimeout = 5 * time.Second
)

// Server is a NATS server with JetStream in the test's process. Its methods may be called from several goroutines.
type Server struct {
	// JetStream is the caller's own way to the server. No fault reaches it.
	JetStream jetstream.JetStream

	server  *server.Server
	client  *natsgo.Conn
	folder  string // of the streams
	remove  func() // removes the folder
	stop    func() // ends running
	running sync.WaitGroup

	mu          sync.Mutex
	connections map[*Connection]struct{}
	policies    map[consumer]jetstream.AckPolicy
	held        map[message]delivery // messages that a consumer has received and not acknowledged
	acked       map[message]bool
	ackedTo     map[consumer]uint64        // with AckAll
	reads       map[string]map[uint64]Read // by stream
}

// Start starts a server on a free port of the loopback interface. Its streams lie in a temporary folder. Close it.
func Start() (_ *Server, err error) {
	s := &Server{
		connections: map[*Connection]struct{}{}, policies: map[consumer]jetstream.AckPolicy{},
		held: map[message]delivery{}, acked: map[message]bool{}, ackedTo: map[consumer]uint64{}, reads: map[string]map[uint64]Read{},
	}
	if s.folder, err = os.MkdirTemp("", "effectonce-nats-*"); err != nil {
		return nil, fmt.Errorf("nats: start: %w", err)
	}
	s.remove = shortage.RemoveAtExit(s.folder)
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("nats: start: %w", err), s.Close())
		}
	}()
	if s.server, err = server.NewServer(&server.Options{
		Host: "127.0.0.1", Port: server.RANDOM_PORT, JetStream: true, StoreDir: s.folder, NoLog: true, NoSigs: true,
	}); err != nil {
		return nil, err
	}
	s.server.Start()
	if !s.server.ReadyForConnections(readyTimeout) {
		return nil, fmt.Errorf("not ready after %v", readyTimeout)
	}
	if s.client, err = natsgo.Connect("", natsgo.InProcessServer(s.server), natsgo.Timeout(readyTimeout)); err != nil {
		return nil, err
	}
	if s.JetStream, err = jetstream.New(s.client); err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	s.stop = stop
	s.running.Go(func() { s.expireOrphans(ctx) })
	return s, nil
}

// Close ends all connections and the server, and removes its folder.
func (s *Server) Close() error {
	s.mu.Lock()
	open := slices.Collect(maps.Keys(s.connections))
	s.mu.Unlock()
	var err error
	for _, c := range open {
		err = errors.Join(err, c.Close())
	}
	if s.stop != nil {
		s.stop()
		s.running.Wait()
	}
	if s.client != nil {
		s.client.Close()
	}
	if s.server != nil {
		s.server.Shutdown()
		s.server.WaitForShutdown()
	}
	s.remove()
	return errors.Join(err, os.RemoveAll(s.folder))
}

// answer replies to a delivery in the name of a consumer, and waits until the server has taken the reply.
func (s *Server) answer(subject string, payload []byte) error {
	ctx, cancel := context.WithTimeout(context.Background(), ackTimeout)
	defer cancel()
	_, err := s.client.RequestWithContext(ctx, subject, payload)
	return err
}
