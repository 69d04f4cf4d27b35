package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

const (
	nodesAtStart = 3 // several, so that a leader can move
	// requestTimeout ends requests of this package whose caller sets no time limit.
	requestTimeout = 10 * time.Second
	retryDelay     = 10 * time.Millisecond
)

// ErrNotSupported says that a real cluster cannot be broken in this way.
var ErrNotSupported = fmt.Errorf("kafka: only the broker in the test's process can do this: %w", errors.ErrUnsupported)

// Broker is a Kafka broker in the test's process, or a real cluster. Its methods may be called from several goroutines.
//
// Use one Broker for each test that moves a coordinator, because all groups of the Broker notice it.
type Broker struct {
	cluster *kfake.Cluster // nil: a real cluster
	network dialer         // to the nodes
	space   *space         // nil: the Broker is not from Borrow
	client  *kgo.Client
	admin   *kadm.Client

	mu          sync.Mutex
	connections map[*Connection]struct{}
	nodes       map[int32]string // their addresses; in a real cluster, those of Borrow

	following sync.Mutex
	traffic   map[string]*traffic // by topic
}

type dialer interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// Start starts a broker in the test's process. It takes a few milliseconds. Close it.
//
// Consumers use TCP as far as a [Connection]. Behind it, everything stays in memory, because thousands of short tests would use up
// the connections that a machine can track.
func Start() (*Broker, error) {
	network := new(kfake.VirtualNetwork)
	var ports []int
	for node := range nodesAtStart {
		ports = append(ports, 1+node)
	}
	versions := kversion.Stable()
	// After a leader has moved, kfake answers this request with -1 until the next message is written. To franz-go this means
	// that messages were lost, and it starts again at offset 0.
	versions.SetMaxKeyVersion(int16(kmsg.OffsetForLeaderEpoch), -1)
	cluster, err := kfake.NewCluster(
		kfake.MaxVersions(versions),
		kfake.ListenFn(network.Listen),
		kfake.Ports(ports...),
		kfake.AllowAutoTopicCreation(), // the default of a real broker
		kfake.DefaultNumPartitions(1),
		kfake.GroupMinSessionTimeout(time.Millisecond), // tests may use shorter sessions than production
	)
	if err != nil {
		return nil, fmt.Errorf("kafka: start: %w", err)
	}
	b, err := open(cluster, network, cluster.ListenAddrs())
	if err != nil {
		cluster.Close()
	}
	return b, err
}

func open(cluster *kfake.Cluster, network dialer, addresses []string) (*Broker, error) {
	b := &Broker{
		cluster: cluster, network: network,
		connections: map[*Connection]struct{}{}, nodes: map[int32]string{},
		traffic: map[string]*traffic{},
	}
	for i, address := range addresses {
		b.nodes[int32(i)] = address
	}
	var err error
	if b.client, err = b.newClient(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0)); err != nil {
		return nil, fmt.Errorf("kafka: addresses %q: %w", addresses, err)
	}
	b.admin = kadm.NewClient(b.client)
	return b, nil
}

// newClient makes a client that gets over the faults of this package at once.
func (b *Broker) newClient(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(options,
		kgo.SeedBrokers(b.addresses()...),
		kgo.Dialer(b.dial),
		kgo.DisableClientMetrics(), // each client would allocate a compressor for them
		kgo.MetadataMinAge(retryDelay),
		kgo.RetryBackoffFn(func(int) time.Duration { return retryDelay }),
	)...)
}

// dial connects to another node if RemoveNode has removed the wanted one. The other node then says who took over. Without
// that, the client may give up on a request, because a node that it knows refuses connections.
func (b *Broker) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if live := b.addresses(); b.cluster != nil && !slices.Contains(live, address) {
		address = live[0]
	}
	return b.network.DialContext(ctx, network, address)
}

// addresses returns the addresses of the nodes.
func (b *Broker) addresses() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Sorted(maps.Values(b.nodes))
}

// Close ends all connections and the broker. In a real cluster it deletes what was made here.
func (b *Broker) Close() error {
	b.mu.Lock()
	open := slices.Collect(maps.Keys(b.connections))
	b.mu.Unlock()
	var err error
	for _, c := range open {
		err = errors.Join(err, c.Close())
	}
	for _, c := range open {
		err = errors.Join(err, c.end())
	}
	if b.space != nil {
		err = errors.Join(err, b.space.close())
	}
	b.client.Close()
	if b.cluster != nil {
		b.cluster.Close()
	}
	return err
}
