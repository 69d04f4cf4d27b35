package redis_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"github.com/effectonce/effectonce/adapters/redis"
	"github.com/effectonce/effectonce/adapters/redisttl"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
)

const consumer = "orders"

// store is what the two shipped stores on Redis have in common.
type store interface {
	model.Store
	model.Fencer
	model.Reader
	Warm(context.Context) error
}

// newStore returns a store with its own client and namespace.
func (c *cluster) newStore(t *testing.T, partitions int) *redis.Store {
	s, err := redis.New(c.connect(t), redis.Options{Namespace: c.newNamespace(), Partitions: partitions})
	must(t, err)
	must(t, s.Warm(t.Context()))
	return s
}

func (c *cluster) newTTLStore(t *testing.T) *redisttl.Store {
	s, err := redisttl.New(c.connect(t), redisttl.Options{Namespace: c.newNamespace()})
	must(t, err)
	must(t, s.Warm(t.Context()))
	return s
}

// newNamespace counts, so that each run of a test uses the same slots.
func (c *cluster) newNamespace() string {
	c.namespaces++
	return strconv.Itoa(c.namespaces)
}

func claim(t *testing.T, s store, id string, now time.Time) model.Record {
	t.Helper()
	record, claimed, err := s.Begin(t.Context(), consumer, id, now, time.Hour)
	if err != nil || !claimed {
		t.Fatalf("Begin returned %v, %v, want a claim", claimed, err)
	}
	return record
}

func wantState(t *testing.T, s store, id string, want model.State) model.Record {
	t.Helper()
	record, _, err := s.Lookup(t.Context(), consumer, id)
	if err != nil || record.State != want {
		t.Fatalf("Lookup returned %+v, %v, want %s", record, err, want)
	}
	return record
}

func wantPruned(t *testing.T, s store, before time.Time, want int) {
	t.Helper()
	n, err := s.Prune(t.Context(), before)
	if err != nil || n != want {
		t.Errorf("Prune returned %d, %v, want %d", n, err, want)
	}
}

// All keys of a script must be on one node. Only a cluster with several nodes can show a mistake here.
func TestCluster(t *testing.T) {
	testlevel.CI(t, "it has to start a server")
	const records = 300
	s := startCluster(t).newStore(t, 0)
	now := time.Now()
	for i := range records {
		claim(t, s, strconv.Itoa(i), now)
		must(t, s.Complete(t.Context(), consumer, strconv.Itoa(i), now))
	}
	record := claim(t, s, "effect", now)
	must(t, s.CommitEffect(t.Context(), consumer, "effect", record, now, model.Effect{ID: "e"}))
	wantPruned(t, s, now.Add(time.Second), records+1)
}

// A large slot can take longer to move than a worker waits. So these completions must succeed while the move stands still.
func TestCompletionWhileSlotMoves(t *testing.T) {
	testlevel.CI(t, "it starts a cluster")
	c := startCluster(t)
	ctx := t.Context()
	now := time.Now()
	completions := map[string]func(t *testing.T, s *redis.Store, id string, record model.Record){
		"Complete": func(t *testing.T, s *redis.Store, id string, _ model.Record) {
			must(t, s.Complete(ctx, consumer, id, now))
		},
		"CompleteClaim": func(t *testing.T, s *redis.Store, id string, record model.Record) {
			must(t, s.CompleteClaim(ctx, consumer, id, record, now))
		},
		"CompleteResult": func(t *testing.T, s *redis.Store, id string, record model.Record) {
			must(t, s.CompleteResult(ctx, consumer, id, record, now, []byte("receipt")))
			done := wantState(t, s, id, model.Done)
			if string(done.Result) != "receipt" {
				t.Errorf("the result is %q, want receipt", done.Result)
			}
		},
	}
	for stage, moved := range map[string]progress{
		"nothing moved":    {},
		"record moved":     {record: true},
		"other keys moved": {otherKeys: true},
		"all moved":        {record: true, otherKeys: true},
	} {
		for method, complete := range completions {
			for earlier := range 2 { // the index exists only while a record is DONE
				t.Run(fmt.Sprintf("%s/%s/%d DONE before", stage, method, earlier), func(t *testing.T) {
					s := c.newStore(t, 1)
					if earlier > 0 {
						complete(t, s, "earlier", claim(t, s, "earlier", now))
					}
					id := rand.Text()
					record := claim(t, s, id, now)
					move := c.beginMigration(t, id)
					move.advance(t, moved)
					complete(t, s, id, record)
					move.finish(t)
					wantState(t, s, id, model.Done)
					wantPruned(t, s, now, 0)
					wantPruned(t, s, now.Add(time.Microsecond), earlier+1)
				})
			}
		}
		t.Run(stage+"/redisttl", func(t *testing.T) {
			s := c.newTTLStore(t)
			record := claim(t, s, stage, now)
			move := c.beginMigration(t, stage)
			move.advance(t, moved)
			must(t, s.CompleteClaim(ctx, consumer, stage, record, now))
			move.finish(t)
			wantState(t, s, stage, model.Done)
		})
	}
}

// An older go-redis answers TRYAGAIN by starting over. So MaxRedirects decides whether its last error is that or ASK.
func TestAnyMaxRedirectsWorksWhileSlotMoves(t *testing.T) {
	testlevel.CI(t, "it starts a cluster")
	c := startCluster(t)
	for _, maxRedirects := range []int{1, 2, 3, 4} {
		c.maxRedirects = maxRedirects
		s := c.newStore(t, 1)
		id := rand.Text()
		record := claim(t, s, id, time.Now())
		move := c.beginMigration(t, id)
		move.advance(t, progress{record: true})
		if err := s.CompleteClaim(t.Context(), consumer, id, record, time.Now()); err != nil {
			t.Errorf("MaxRedirects %d: %v", maxRedirects, err)
		}
		move.finish(t)
	}
}

// While a slot moves, a completion writes to the index before its claim is checked.
func TestStaleOwnerIsHarmlessWhileSlotMoves(t *testing.T) {
	testlevel.CI(t, "it starts a cluster")
	c := startCluster(t)
	start := time.Now()
	takeover := start.Add(2 * time.Hour)
	for _, state := range []model.State{model.Processing, model.Done} {
		s := c.newStore(t, 1)
		id := rand.Text()
		stale := claim(t, s, id, start)
		current := claim(t, s, id, takeover)
		if state == model.Done {
			must(t, s.CompleteClaim(t.Context(), consumer, id, current, takeover))
		}
		move := c.beginMigration(t, id)
		move.advance(t, progress{otherKeys: true})
		err := s.CompleteClaim(t.Context(), consumer, id, stale, start)
		if !errors.Is(err, model.ErrFenced) {
			t.Errorf("%s: the stale owner got %v, want ErrFenced", state, err)
		}
		move.finish(t)
		wantPruned(t, s, takeover, 0)
		wantState(t, s, id, state)
	}
}

func TestCommitEffectWaitsWhileSlotMoves(t *testing.T) {
	testlevel.CI(t, "it starts a cluster")
	c := startCluster(t)
	s := c.newStore(t, 1)
	id := rand.Text()
	record := claim(t, s, id, time.Now())
	commit := func(ctx context.Context) error {
		return s.CommitEffect(ctx, consumer, id, record, time.Now(), model.Effect{ID: "e"})
	}
	move := c.beginMigration(t, id)
	move.advance(t, progress{record: true})

	err := commit(t.Context())
	if !goredis.HasErrorPrefix(err, "TRYAGAIN") || model.OutcomeOf(err) != model.NotApplied {
		t.Fatalf("a call without a deadline returned %v, want TRYAGAIN marked as not applied", err)
	}
	wantState(t, s, id, model.Processing)

	must(t, move.target.ConfigResetStat(t.Context()).Err())
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	var committing errgroup.Group
	committing.Go(func() error { return commit(ctx) })
	move.target.awaitReply(t, "TRYAGAIN", "info", "errorstats")
	move.finish(t)
	must(t, committing.Wait())
	wantState(t, s, id, model.Done)
}

// messagesForAllNodes is enough messages to put some on each master.
const messagesForAllNodes = 30

// The handlers have run when the master dies. A completion that gave up would repeat their effects.
func TestCompletionOutlastsClusterFailover(t *testing.T) {
	testlevel.CI(t, "it waits for the failover of a cluster")
	c := startCluster(t)
	master := c.masters[0]
	replica := c.addReplica(t, master)
	stores := []store{c.newStore(t, 0), c.newTTLStore(t)}
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()

	var completions []func() error
	for _, s := range stores {
		for i := range messagesForAllNodes {
			id := strconv.Itoa(i)
			record := claim(t, s, id, time.Now())
			complete := func() error { return s.CompleteClaim(ctx, consumer, id, record, time.Now()) }
			if i%2 == 0 {
				complete = func() error { return s.Complete(ctx, consumer, id, time.Now()) }
			}
			completions = append(completions, complete)
		}
	}
	keys, err := master.DBSize(ctx).Result()
	must(t, err)
	replica.awaitReply(t, fmt.Sprintf("keys=%d,", keys), "info", "keyspace")
	must(t, master.process.Kill())
	_, err = master.process.Wait()
	must(t, err)

	var completing errgroup.Group
	for _, complete := range completions {
		completing.Go(complete)
	}
	must(t, completing.Wait())
	for _, survivor := range c.masters[1:] {
		survivor.awaitReply(t, "cluster_state:ok", "cluster", "info")
	}
	for _, s := range stores {
		for i := range messagesForAllNodes {
			wantState(t, s, strconv.Itoa(i), model.Done)
		}
	}
}

func TestStoresFollowClusterFailover(t *testing.T) {
	testlevel.Long(t, "it waits for the failovers of two clusters")
	for name, signal := range map[string]syscall.Signal{"master dies": syscall.SIGKILL, "master hangs": syscall.SIGSTOP} {
		t.Run(name, func(t *testing.T) {
			c := startCluster(t)
			replica := c.addReplica(t, c.masters[0])
			stores := []store{c.newStore(t, 0), c.newTTLStore(t)}
			pruner := c.newStore(t, 0)
			must(t, c.masters[0].process.Signal(signal))
			replica.awaitReply(t, "role:master", "info", "replication")

			for _, s := range stores {
				began := time.Now()
				await(t, func() error { return beginOnAllNodes(t.Context(), s) })
				t.Logf("%T works again after %v", s, time.Since(began))
				must(t, s.Warm(t.Context()))
			}
			await(t, func() error {
				ctx, cancel := context.WithTimeout(t.Context(), callTimeout)
				defer cancel()
				_, err := pruner.Prune(ctx, time.Now())
				return err
			})
		})
	}
}

// callTimeout ends a call to a master that hangs.
const callTimeout = time.Second

func beginOnAllNodes(ctx context.Context, s store) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	for i := range messagesForAllNodes {
		if _, _, err := s.Begin(ctx, consumer, strconv.Itoa(i), time.Now(), time.Hour); err != nil {
			return err
		}
	}
	return nil
}

func TestClusterWithOneForgetfulMasterIsRefused(t *testing.T) {
	testlevel.Long(t, "it starts a cluster")
	c := startCluster(t)
	replica := c.addReplica(t, c.masters[0])
	must(t, replica.ConfigSet(t.Context(), "appendonly", "no").Err())
	s := c.newStore(t, 0)
	if _, err := s.ServerTime(t.Context()); err != nil {
		t.Error(err)
	}
	must(t, c.masters[1].ConfigSet(t.Context(), "appendonly", "no").Err())
	if err := s.Warm(t.Context()); !strings.Contains(fmt.Sprint(err), "AllowLossOnCrash") {
		t.Errorf("got %v, want a refusal", err)
	}
}
