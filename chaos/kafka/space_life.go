package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/effectonce/effectonce/chaos/shortage"
)

// Kafka deletes nothing when a connection ends, so a killed process leaves its topics and groups behind. Therefore each
// space has a marker: a topic that is created before all its other names, and gets heartbeats while its process runs.
// Other runs watch whether the marker grows, so they compare no clocks.
//
// A process that stands still, as in a debugger, writes no heartbeats. A socket in the temporary folder shows the runs
// on the same machine that it still exists.

const (
	heartbeatInterval = 500 * time.Millisecond
	// silenceTimeout is above the time that a cluster needs to replace a leader.
	silenceTimeout = 15 * time.Second
)

func socketOf(id string) string { return filepath.Join(os.TempDir(), id) }

// startHeartbeat opens the socket, creates the marker, and writes to the marker until stop.
func (s *space) startHeartbeat(ctx context.Context) error {
	s.listenOnSocket()
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	const partitions, defaultReplicas = 1, -1
	if _, err := s.admin.CreateTopic(ctx, partitions, defaultReplicas, nil, s.id); err != nil {
		return err
	}
	s.running.Go(s.writeHeartbeats)
	return s.admin.awaitLeaders(ctx, s.id)
}

func (s *space) listenOnSocket() {
	socket, err := net.Listen("unix", socketOf(s.id))
	if err != nil {
		return // the marker is enough for a process that runs
	}
	s.running.Go(func() {
		for conn := range shortage.Clients(socket) {
			conn.Close()
		}
	})
	s.running.Go(func() {
		<-s.ctx.Done()
		socket.Close()
	})
}

func (s *space) writeHeartbeats() {
	ticks := time.Tick(heartbeatInterval)
	for {
		select {
		case <-ticks:
			s.admin.raw.TryProduce(s.ctx, &kgo.Record{Topic: s.id, Key: []byte("alive")}, nil)
		case <-s.ctx.Done():
			return
		}
	}
}

// RemoveAbandoned deletes the topics and groups of each Broker of [Borrow] whose process was killed, and returns the number of
// those Brokers. If there is one, it takes 15 s to be sure.
func RemoveAbandoned(ctx context.Context, addresses []string) (removed int, err error) {
	a, err := dialCluster(addresses)
	if err != nil {
		return 0, err
	}
	defer a.Close()
	ctx, cancel := context.WithTimeout(ctx, silenceTimeout+2*requestTimeout)
	defer cancel()
	dead, err := a.silentMarkers(ctx)
	for _, id := range dead {
		if _, removeErr := a.remove(ctx, newNames(id)); removeErr != nil {
			err = errors.Join(err, removeErr)
			continue
		}
		removed++
		_ = os.Remove(socketOf(id)) // it may be on another machine
	}
	if err != nil {
		err = fmt.Errorf("kafka: remove what killed runs left: %w", err)
	}
	return removed, err
}

// silentMarkers returns the markers that get no heartbeat for silenceTimeout. It returns early if each marker has got one.
func (a clusterAdmin) silentMarkers(ctx context.Context) ([]string, error) {
	listCtx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	topics, err := a.ListTopics(listCtx)
	if err != nil {
		return nil, err
	}
	marker := regexp.MustCompile(`^` + kitPrefix + `[a-z2-7]{26}$`)
	candidates := slices.DeleteFunc(topics.Names(), func(name string) bool {
		return !marker.MatchString(name) || runsOnThisMachine(name)
	})
	silent, err := a.heartbeatCounts(ctx, candidates)
	start := time.Now()
	for err == nil && len(silent) > 0 {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(heartbeatInterval / 2):
		}
		isLastPoll := time.Since(start) > silenceTimeout
		var counts map[string]int64
		counts, err = a.heartbeatCounts(ctx, slices.Collect(maps.Keys(silent)))
		maps.DeleteFunc(silent, func(id string, firstCount int64) bool {
			count, isRead := counts[id]
			return !isRead || count != firstCount
		})
		if isLastPoll {
			break
		}
	}
	return slices.Sorted(maps.Keys(silent)), err
}

func runsOnThisMachine(id string) bool {
	socket, err := net.DialTimeout("unix", socketOf(id), dialTimeout)
	if err == nil {
		socket.Close()
	}
	return err == nil
}

// heartbeatCounts leaves out a marker that is gone or has no leader, because its silence proves nothing.
func (a clusterAdmin) heartbeatCounts(ctx context.Context, markers []string) (map[string]int64, error) {
	counts := map[string]int64{}
	for _, id := range markers {
		ends, err := a.ListEndOffsets(ctx, id)
		end, found := ends.Lookup(id, 0)
		if found && err == nil && end.Err == nil {
			counts[id] = end.Offset
		}
	}
	return counts, ctx.Err()
}
