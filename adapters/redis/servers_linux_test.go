package redis_test

import (
	"crypto/rand"
	"fmt"
	mathrand "math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"
)

const (
	// waitTimeout is below the 60 s after which a new go-redis reloads the slots of a cluster by itself.
	waitTimeout  = 40 * time.Second
	pollInterval = 20 * time.Millisecond
	nodePort     = "7001"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// await repeats try until it succeeds.
func await(t *testing.T, try func() error) {
	t.Helper()
	deadline := time.Now().Add(waitTimeout)
	for err := try(); err != nil; err = try() {
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
		time.Sleep(pollInterval)
	}
}

// node is a private Redis server, with a client for the test's own commands.
type node struct {
	*goredis.Client
	ip      string
	process *os.Process
}

// startNode takes a random loopback address, so that its ports are free. Each setting is a line of redis.conf.
func startNode(t *testing.T, password string, settings ...string) *node {
	if _, err := exec.LookPath("redis-server"); err != nil {
		t.Skip("install the Debian package redis-server; then add -count=1")
	}
	ip := fmt.Sprintf("127.%d.%d.%d", 1+mathrand.IntN(254), mathrand.IntN(256), 1+mathrand.IntN(254))
	config := []string{
		"bind " + ip, "cluster-announce-ip " + ip, "port " + nodePort,
		"requirepass " + password, "masterauth " + password,
		`save ""`, "appendonly yes", "appendfsync no", "repl-diskless-sync-delay 0",
	}
	config = append(config, settings...)

	server := exec.CommandContext(t.Context(), "redis-server", "-")
	server.Dir = t.TempDir()
	server.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	server.Stdin = strings.NewReader(strings.Join(config, "\n"))
	must(t, server.Start())
	t.Cleanup(func() { _ = server.Wait() }) // it reports the kill

	client := goredis.NewClient(&goredis.Options{Addr: ip + ":" + nodePort, Password: password})
	t.Cleanup(func() { client.Close() })
	await(t, func() error { return client.Ping(t.Context()).Err() })
	return &node{Client: client, ip: ip, process: server.Process}
}

func (n *node) id(t *testing.T) string {
	id, err := n.Do(t.Context(), "cluster", "myid").Text()
	must(t, err)
	return id
}

// awaitReply repeats a command until its reply contains want.
func (n *node) awaitReply(t *testing.T, want string, command ...any) {
	t.Helper()
	await(t, func() error {
		reply, err := n.Do(t.Context(), command...).Text()
		if !strings.Contains(reply, want) {
			return fmt.Errorf("%v returned %q, %v; want %q", command, reply, err, want)
		}
		return nil
	})
}

// cluster is a private Redis cluster.
type cluster struct {
	masters      []*node
	password     string
	namespaces   int // how many were made
	maxRedirects int // of new clients; zero is the driver's default
}

func startCluster(t *testing.T) *cluster {
	const slots, masters = 16384, 3
	c := &cluster{password: rand.Text()}
	for i := range masters {
		master := startNode(t, c.password, "cluster-enabled yes")
		must(t, master.Do(t.Context(), "cluster", "set-config-epoch", i+1).Err())
		must(t, master.ClusterAddSlotsRange(t.Context(), i*slots/masters, (i+1)*slots/masters-1).Err())
		c.introduce(t, master)
		c.masters = append(c.masters, master)
	}
	for _, master := range c.masters {
		master.awaitReply(t, "cluster_state:ok", "cluster", "info")
	}
	return c
}

func (c *cluster) introduce(t *testing.T, newcomer *node) {
	for _, master := range c.masters {
		must(t, master.ClusterMeet(t.Context(), newcomer.ip, nodePort).Err())
	}
}

// addReplica returns when the replica could take over. It also makes the cluster notice a failure sooner.
func (c *cluster) addReplica(t *testing.T, of *node) *node {
	const nodeTimeout = "2000" // ms
	replica := startNode(t, c.password, "cluster-enabled yes", "cluster-node-timeout "+nodeTimeout)
	c.introduce(t, replica)
	await(t, func() error { return replica.ClusterReplicate(t.Context(), of.id(t)).Err() })
	replica.awaitReply(t, "master_link_status:up", "info", "replication")
	for _, master := range c.masters {
		must(t, master.ConfigSet(t.Context(), "cluster-node-timeout", nodeTimeout).Err())
		master.awaitReply(t, "slave", "cluster", "nodes")
	}
	return replica
}

// connect returns the client of a new worker.
func (c *cluster) connect(t *testing.T) *goredis.ClusterClient {
	options := &goredis.ClusterOptions{Password: c.password, MaxRetries: -1, MaxRedirects: c.maxRedirects, ContextTimeoutEnabled: true}
	for _, master := range c.masters {
		options.Addrs = append(options.Addrs, master.Options().Addr)
	}
	client := goredis.NewClusterClient(options)
	t.Cleanup(func() { client.Close() })
	return client
}

// migration moves one slot, in the steps of redis-cli --cluster reshard.
type migration struct {
	cluster        *cluster
	source, target *node
	slot           int
	record         string // the key of the message
}

// beginMigration begins to move the slot of a message's record.
func (c *cluster) beginMigration(t *testing.T, messageID string) *migration {
	ctx := t.Context()
	for i, source := range c.masters {
		keys, err := source.Keys(ctx, "*"+messageID).Result()
		must(t, err)
		if len(keys) == 0 {
			continue
		}
		slot, err := source.ClusterKeySlot(ctx, keys[0]).Result()
		must(t, err)
		target := c.masters[(i+1)%len(c.masters)]
		must(t, target.Do(ctx, "cluster", "setslot", slot, "importing", source.id(t)).Err())
		must(t, source.Do(ctx, "cluster", "setslot", slot, "migrating", target.id(t)).Err())
		return &migration{cluster: c, source: source, target: target, slot: int(slot), record: keys[0]}
	}
	t.Fatalf("message %s has no record", messageID)
	return nil
}

// progress says which keys of a slot have moved.
type progress struct{ record, otherKeys bool }

func (m *migration) advance(t *testing.T, moved progress) {
	const maxKeys, database = 1 << 20, 0
	keys, err := m.source.ClusterGetKeysInSlot(t.Context(), m.slot, maxKeys).Result()
	must(t, err)
	for _, key := range keys {
		moves := moved.otherKeys
		if key == m.record {
			moves = moved.record
		}
		if moves {
			timeout := waitTimeout.Milliseconds()
			must(t, m.source.Do(t.Context(), "migrate", m.target.ip, nodePort, key, database, timeout, "auth", m.cluster.password).Err())
		}
	}
}

func (m *migration) finish(t *testing.T) {
	m.advance(t, progress{record: true, otherKeys: true})
	targetFirst := append([]*node{m.target}, m.cluster.masters...)
	for _, master := range targetFirst {
		must(t, master.Do(t.Context(), "cluster", "setslot", m.slot, "node", m.target.id(t)).Err())
	}
}
