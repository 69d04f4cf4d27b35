package backends

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios"
)

func startNATS(t *testing.T) scenarios.AnyServer {
	s := scenarios.Must(server.NewServer(&server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT, JetStream: true, StoreDir: t.TempDir(), NoSigs: true}))
	s.Start()
	t.Cleanup(s.Shutdown)
	if !s.ReadyForConnections(time.Minute) {
		t.Fatal("NATS has not started")
	}
	conn := scenarios.Must(nats.Connect(s.ClientURL()))
	defer conn.Close()
	js := scenarios.Must(jetstream.New(conn))
	scenarios.Must(js.CreateKeyValue(t.Context(), jetstream.KeyValueConfig{Bucket: "marks", Storage: jetstream.MemoryStorage}))
	return scenarios.AnyServer{Addr: s.Addr().String()}
}

// marksOnNATS has a client that does not end its requests with their connection. They wait for their context.
func marksOnNATS(f flaw) func(addr string) scenarios.Store {
	return func(addr string) scenarios.Store {
		conn := scenarios.Must(nats.Connect("nats://" + addr))
		marks := scenarios.Must(scenarios.Must(jetstream.New(conn)).KeyValue(context.Background(), "marks"))
		return scenarios.Marker{Forever: true, Close: conn.Close, Mark: func(ctx context.Context, c scenarios.Call) (bool, error) {
			if f == race {
				if _, err := marks.Get(ctx, hashed(c)); !errors.Is(err, jetstream.ErrKeyNotFound) {
					return false, err
				}
				_, err := marks.Put(ctx, hashed(c), nil)
				return err == nil, err
			}
			_, err := marks.Create(ctx, hashed(c), nil)
			if errors.Is(err, jetstream.ErrKeyExists) {
				return false, nil
			}
			return err == nil, err
		}}
	}
}

func TestClientThatWaitsAfterCut(t *testing.T) {
	atMostOnce := scenarios.Accept(scenarios.CrashBlocksMessage, "a message may be lost")
	r := explore(t, scenarios.OnServer(startNATS(t), marksOnNATS(none)), atMostOnce, scenarios.Budget(10*time.Second))
	saysWhy := strings.Contains(strings.Join(r.Doubts, "\n"), "waited for its context")
	if r.Verdict != checker.Inconclusive || !saysWhy {
		t.Errorf("want a question that names the wait, got the doubts %q and:\n%s", r.Doubts, r.Explain())
	}
	if r := explore(t, scenarios.OnServer(startNATS(t), marksOnNATS(race)), atMostOnce); r.Verdict != checker.Violated {
		t.Errorf("the wait hides a race:\n%s", r.Explain())
	}
}
