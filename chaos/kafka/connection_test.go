package kafka

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/effectonce/effectonce/chaos"
)

func TestConsumerSeesOnlyItsProxy(t *testing.T) {
	b := withMessages(t, 1)
	c := connect(t, b, Options{})
	var mu sync.Mutex
	dialled := map[string]bool{}
	client := newClient(t, c, kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		mu.Lock()
		dialled[address] = true
		mu.Unlock()
		return new(net.Dialer).DialContext(ctx, network, address)
	}))
	read(t, client, 1)
	for i := 1; i <= nodesAtStart; i++ { // the reply to the next fetch names the new leader
		if err := b.MoveLeader(topic, 0); err != nil {
			t.Fatal(err)
		}
		publish(t, b, i, i+1)
		read(t, client, 1)
	}
	mu.Lock()
	defer mu.Unlock()
	if got := slices.Sorted(maps.Keys(dialled)); !slices.Equal(got, c.Brokers()) {
		t.Errorf("the consumer dialled %q, want each of the proxy's addresses %q", got, c.Brokers())
	}
	right := slices.Equal(c.Joined(), []string{group}) && slices.Equal(c.Fetched(), []string{topic})
	if !right || c.Requests() == 0 || c.NotKafka() != "" {
		t.Errorf("joined %q, fetched %q, %d requests, not Kafka: %q", c.Joined(), c.Fetched(), c.Requests(), c.NotKafka())
	}
	if first, any := c.Received(topic); !slices.Equal(c.Asked(), []string{topic}) || !any || first != 0 {
		t.Errorf("asked for %q, received offset %d first: %v", c.Asked(), first, any)
	}
}

func TestCutConsumerIsReplaced(t *testing.T) {
	b := withMessages(t, 3)
	dead := connect(t, b, Options{})
	client := newClient(t, dead)
	records := read(t, client, 3)
	if err := client.CommitRecords(limited(t), records[0]); err != nil {
		t.Fatal(err)
	}
	dead.Cut()
	if n := members(t, b); n != 1 {
		t.Errorf("the session of a dead consumer ends later, but the group has %d members", n)
	}
	if err := dead.Expire(limited(t)); err != nil {
		t.Fatal(err)
	}
	if n := members(t, b); n != 0 {
		t.Errorf("after the session timeout the group has %d members", n)
	}
	next := read(t, newClient(t, connect(t, b, Options{})), 2)
	if next[0].Offset != 1 {
		t.Errorf("offset 1 was committed, but the next consumer begins at %d", next[0].Offset)
	}
}

func TestExpiredMemberLearnsItAtItsNextCommit(t *testing.T) {
	b := withMessages(t, 1)
	c := connect(t, b, Options{})
	client := newClient(t, c, kgo.HeartbeatInterval(limit))
	records := read(t, client, 1)
	if err := c.Expire(limited(t)); err != nil {
		t.Fatal(err)
	}
	err := client.CommitRecords(limited(t), records...)
	if !errors.Is(err, kerr.UnknownMemberID) && !errors.Is(err, kerr.IllegalGeneration) {
		t.Errorf("the commit of an expired member: %v", err)
	}
	if at := committed(t, b); at != -1 {
		t.Errorf("the broker took offset %d from an expired member", at)
	}
}

// A member that is killed while it joins must not hold up the others until its session times out.
func TestMemberKilledWhileJoiningLeaves(t *testing.T) {
	for name, options := range map[string][]kgo.Opt{
		"with its id":      nil,
		"for the first id": {kgo.MaxVersions(kversion.V2_1_0())}, // the reply to the first join waits for the other members
	} {
		t.Run(name, func(t *testing.T) {
			b := withMessages(t, 1)
			first := newClient(t, connect(t, b, Options{}), kgo.HeartbeatInterval(time.Second))
			read(t, first, 1)
			killed := connect(t, b, Options{})
			newClient(t, killed, options...)
			eventually(t, "the group has two members", func() bool { return members(t, b) == 2 })
			if err := killed.Close(); err != nil {
				t.Fatal(err)
			}
			eventually(t, "the group has one member", func() bool { return members(t, b) == 1 })
			publish(t, b, 1, 2)
			read(t, first, 1)
		})
	}
}

// The proxy hides the group protocol that has no JoinGroup.
func TestConsumerWithNewGroupProtocolIsKnown(t *testing.T) {
	b := withMessages(t, 1)
	c := connect(t, b, Options{})
	read(t, newClient(t, c, kgo.ServerSideBalancer()), 1)
	if err := c.Expire(limited(t)); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(c.Joined(), []string{group}) {
		t.Errorf("joined %q", c.Joined())
	}
}

func TestCommitIsBroken(t *testing.T) {
	for name, c := range map[string]struct {
		answer    chaos.Answer
		committed int64
		calls     int32 // of Committed
	}{
		"pass":       {chaos.Pass, 1, 1},
		"refuse":     {chaos.Refuse, -1, 0},
		"lose reply": {chaos.LoseReply, 1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			b := withMessages(t, 1)
			var asked, accepted atomic.Int32
			client := newClient(t, connect(t, b, Options{
				OnCommit: func(got Commit) chaos.Answer {
					if want := (Commit{Group: group, Topic: topic, Partition: 0, Offset: 1}); got != want {
						t.Errorf("got %+v, want %+v", got, want)
					}
					asked.Add(1)
					return c.answer
				},
				Committed: func(Commit) { accepted.Add(1) },
			}), kgo.RequestRetries(0))
			err := client.CommitRecords(limited(t), read(t, client, 1)...)
			if (err == nil) != (c.answer == chaos.Pass) {
				t.Errorf("the consumer got %v", err)
			}
			if at := committed(t, b); at != c.committed || accepted.Load() != c.calls || asked.Load() != 1 {
				t.Errorf("committed %d, asked %d times, accepted %d times", at, asked.Load(), accepted.Load())
			}
		})
	}
}

func TestConsumerKilledBeforeAndAfterItsCommit(t *testing.T) {
	for name, want := range map[string]int64{"before": -1, "after": 1} {
		t.Run(name, func(t *testing.T) {
			b := withMessages(t, 1)
			var c *Connection
			c = connect(t, b, Options{
				OnCommit: func(Commit) chaos.Answer {
					if name == "before" {
						c.Cut()
					}
					return chaos.Pass
				},
				Committed: func(Commit) { c.Cut() },
			})
			client := newClient(t, c, kgo.RequestRetries(0))
			if err := client.CommitRecords(limited(t), read(t, client, 1)...); err == nil {
				t.Error("a dead consumer got the reply to its commit")
			}
			if at := committed(t, b); at != want {
				t.Errorf("committed %d, want %d", at, want)
			}
		})
	}
}

func TestOtherProtocolIsNamed(t *testing.T) {
	b := withMessages(t, 0)
	for want, speak := range map[string]func(address string) error{
		"TLS": func(address string) error {
			_, err := tls.Dial("tcp", address, nil)
			return err
		},
		"HTTP": func(address string) error {
			_, err := http.Get("http://" + address)
			return err
		},
		`a protocol that starts with "AMQP"`: func(address string) error {
			conn, err := net.Dial("tcp", address)
			if err != nil {
				return nil
			}
			defer conn.Close()
			fmt.Fprint(conn, "AMQP\x00\x00\x09\x01")
			_, err = conn.Read(make([]byte, 1))
			return err
		},
	} {
		c := connect(t, b, Options{})
		if err := speak(c.Brokers()[0]); err == nil {
			t.Errorf("%s: the proxy answered", want)
		}
		eventually(t, "the proxy names "+want, func() bool { return c.NotKafka() == want })
	}
}

func newTransactions(t *testing.T, c *Connection) *kgo.GroupTransactSession {
	t.Helper()
	s, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(c.Brokers()...), kgo.ConsumeTopics(topic), kgo.ConsumerGroup(group),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.RequireStableFetchOffsets(), kgo.TransactionalID(c.Brokers()[0]))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	read(t, s.Client(), 1)
	if err := s.Begin(); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestOffsetsOfTransactionAreReported(t *testing.T) {
	b := withMessages(t, 1)
	var reported atomic.Int64
	s := newTransactions(t, connect(t, b, Options{Committed: func(c Commit) { reported.Store(c.Offset) }}))
	if _, err := s.End(limited(t), kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	if at := committed(t, b); at != 1 || reported.Load() != 1 {
		t.Errorf("committed %d, reported %d, want 1", at, reported.Load())
	}
}

// Otherwise the group would have to wait until the transaction of the dead consumer times out.
func TestTransactionOfDeadConsumerIsAborted(t *testing.T) {
	b := withMessages(t, 1)
	c := connect(t, b, Options{})
	s := newTransactions(t, c)
	id, epoch, err := s.Client().ProducerID(limited(t))
	if err != nil {
		t.Fatal(err)
	}
	add := kmsg.NewPtrAddOffsetsToTxnRequest()
	add.TransactionalID, add.ProducerID, add.ProducerEpoch, add.Group = c.Brokers()[0], id, epoch, group
	if _, err := add.RequestWith(limited(t), s.Client()); err != nil {
		t.Fatal(err)
	}
	member, generation := s.Client().GroupMetadata()
	commit := kmsg.NewPtrTxnOffsetCommitRequest()
	commit.TransactionalID, commit.ProducerID, commit.ProducerEpoch, commit.Group = add.TransactionalID, id, epoch, group
	commit.MemberID, commit.Generation = member, generation
	topics, err := b.admin.ListTopics(limited(t), topic)
	if err != nil {
		t.Fatal(err)
	}
	commit.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: topic, TopicID: topics[topic].ID, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 1, LeaderEpoch: -1}}}}
	if reply, err := commit.RequestWith(limited(t), s.Client()); err != nil || reply.Topics[0].Partitions[0].ErrorCode != 0 {
		t.Fatal(reply, err)
	}
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	newTransactions(t, connect(t, b, Options{}))
}

// A client that has outlived its test calls its old address again and again. It must not reach the proxy of another test.
func TestAddressIsNotUsedAgain(t *testing.T) {
	b := withMessages(t, 1)
	hosts := map[string]bool{}
	const connections = 3
	for range connections {
		c := connect(t, b, Options{})
		host, _, err := net.SplitHostPort(c.Brokers()[0])
		if err != nil {
			t.Fatal(err)
		}
		hosts[host] = true
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	}
	if len(hosts) != connections && runtime.GOOS == "linux" { // other systems may have only one loopback address
		t.Errorf("%d connections had the hosts %v", connections, hosts)
	}
}

// The kernel remembers a connection for minutes if the broker's side ends it in the usual way. A long run makes more of them than a
// machine can remember, and new ones then fail.
func TestKernelForgetsClosedConnections(t *testing.T) {
	const table = "/proc/net/tcp"
	if _, err := os.Stat(table); err != nil {
		t.Skipf("only Linux lists its connections: %v", err)
	}
	c := connect(t, withMessages(t, 0), Options{})
	proxy, err := netip.ParseAddrPort(c.Brokers()[0])
	if err != nil {
		t.Fatal(err)
	}
	for range 10 {
		client, err := net.Dial("tcp", c.Brokers()[0])
		if err != nil {
			t.Fatal(err)
		}
		client.Close()
	}
	host := proxy.Addr().As4() // other programs may use the same port on another address
	ofProxy := regexp.MustCompile(fmt.Sprintf(`(?m)^.* %08X:%04X .*$`, binary.NativeEndian.Uint32(host[:]), proxy.Port()))
	for deadline := time.Now().Add(limit); ; time.Sleep(time.Millisecond) { // until the proxy has closed its side, too
		text, err := os.ReadFile(table)
		if err != nil {
			t.Fatal(err)
		}
		open := ofProxy.FindAllString(string(text), -1)
		if len(open) == 1 { // the listener
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%d connections are left:\n%s", len(open)-1, strings.Join(open, "\n"))
		}
	}
}

func TestConnectionOffersNoMetrics(t *testing.T) {
	client := newClient(t, connect(t, withMessages(t, 0), Options{}))
	response, err := kmsg.NewPtrApiVersionsRequest().RequestWith(limited(t), client)
	if err != nil {
		t.Fatal(err)
	}
	offered := kversion.FromApiVersionsResponse(response)
	for key, want := range map[kmsg.Key]bool{kmsg.Fetch: true, kmsg.GetTelemetrySubscriptions: false, kmsg.PushTelemetry: false} {
		if offered.HasKey(key.Int16()) != want {
			t.Errorf("%s is offered: %v, want %v", key.Name(), !want, want)
		}
	}
}
