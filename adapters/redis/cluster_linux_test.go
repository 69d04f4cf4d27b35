package redis

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/model"
)

const clusterSlots, clusterNodes, firstNodePort = 16384, 3, 7001

// startCluster starts its nodes on a random loopback address, so that their ports are free.
func startCluster(t *testing.T) *goredis.ClusterOptions {
	if _, err := exec.LookPath("redis-server"); err != nil {
		t.Skip("install the Debian package redis-server")
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	until := func(try func() error) {
		for err := try(); err != nil; err = try() {
			if time.Sleep(20 * time.Millisecond); ctx.Err() != nil {
				t.Fatal("start a cluster:", err)
			}
		}
	}
	ip, o := fmt.Sprintf("127.77.%d.%d", mathrand.IntN(256), 1+mathrand.IntN(254)), &goredis.ClusterOptions{Password: rand.Text(), MaxRetries: -1}
	var nodes []*goredis.Client
	for n := range clusterNodes {
		node := exec.CommandContext(t.Context(), "redis-server", "-")
		node.Dir, node.SysProcAttr = t.TempDir(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		node.Stdin = strings.NewReader(fmt.Sprintf("bind %s\ncluster-announce-ip %[1]s\nport %d\ncluster-enabled yes\nrequirepass %s\nsave \"\"\n", ip, firstNodePort+n, o.Password))
		if err := node.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = node.Wait() })
		o.Addrs = append(o.Addrs, fmt.Sprintf("%s:%d", ip, firstNodePort+n))
		c := goredis.NewClient(&goredis.Options{Addr: o.Addrs[n], Password: o.Password})
		defer c.Close()
		until(func() error { return c.Ping(ctx).Err() })
		slots := c.ClusterAddSlotsRange(ctx, n*clusterSlots/clusterNodes, (n+1)*clusterSlots/clusterNodes-1)
		if err := errors.Join(slots.Err(), c.ClusterMeet(ctx, ip, fmt.Sprint(firstNodePort)).Err()); err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, c)
	}
	for _, c := range nodes {
		until(func() error {
			info, err := c.ClusterInfo(ctx).Result()
			if !strings.Contains(info, "cluster_state:ok") {
				return errors.Join(err, errors.New(info))
			}
			return nil
		})
	}
	return o
}

// All keys of a script must be on one node. Only a cluster with several nodes can show a mistake here.
func TestCluster(t *testing.T) {
	client := goredis.NewClusterClient(startCluster(t))
	defer client.Close()
	s, err := New(client, Options{Namespace: "cluster-" + time.Now().Format("150405.000000")})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Warm(t.Context()); err != nil {
		t.Fatal(err)
	}
	const records = 300
	fill(t, s, records)
	r, claimed, err := s.Begin(t.Context(), "c", "effect", epoch, lease)
	if err != nil || !claimed {
		t.Fatal(claimed, err)
	}
	if err := s.CommitEffect(t.Context(), "c", "effect", r, epoch, model.Effect{ID: "e"}); err != nil {
		t.Fatal(err)
	}
	if n, err := s.Prune(t.Context(), epoch.Add(time.Second)); n != records+1 || err != nil {
		t.Errorf("Prune returned %d, %v, want %d", n, err, records+1)
	}
}
