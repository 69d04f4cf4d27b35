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
)

// Kafka ties nothing to a connection. So each space has a marker: a topic that exists before all its other names, and grows while
// its process runs. Others watch the marker, and compare no clocks. A process that stands still, as in a debugger, writes nothing;
// a socket in the temporary folder shows to the runs of the same machine that it still exists.

const (
	beatEvery = 500 * time.Millisecond
	// silentFor is above the time that a cluster needs to replace a leader.
	silentFor = 15 * time.Second
)

func socketOf(id string) string { return filepath.Join(os.TempDir(), id) }

// arrive creates the marker, and gives the signs of life until leave.
func (s *space) arrive(ctx context.Context) error {
	if socket, err := net.Listen("unix", socketOf(s.id)); err == nil { // the marker is enough for a process that runs
		s.running.Go(func() {
			for asker, err := socket.Accept(); err == nil; asker, err = socket.Accept() {
				asker.Close()
			}
		})
		s.running.Go(func() {
			<-s.life.Done()
			socket.Close()
		})
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if _, err := s.lender.CreateTopic(ctx, 1, -1, nil, s.id); err != nil {
		return err
	}
	s.running.Go(func() {
		for beats := time.Tick(beatEvery); ; {
			select {
			case <-beats:
				s.lender.raw.TryProduce(s.life, &kgo.Record{Topic: s.id, Key: []byte("alive")}, nil)
			case <-s.life.Done():
				return
			}
		}
	})
	return s.lender.awaitLeaders(ctx, s.id)
}

// RemoveAbandoned deletes the topics and groups of each Broker of [Borrow] whose process was killed, and returns the number of
// those Brokers. If there is one, it takes 15 s to be sure.
func RemoveAbandoned(ctx context.Context, addresses []string) (removed int, err error) {
	l, err := dialLender(addresses)
	if err != nil {
		return 0, err
	}
	defer l.Close()
	ctx, cancel := context.WithTimeout(ctx, silentFor+2*requestTimeout)
	defer cancel()
	dead, err := l.silentMarkers(ctx)
	for _, id := range dead {
		if _, failed := l.remove(ctx, newNames(id)); failed != nil {
			err = errors.Join(err, failed)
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

// silentMarkers watches the markers until each one has shown life, or for silentFor.
func (l lender) silentMarkers(ctx context.Context) ([]string, error) {
	listing, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	topics, err := l.ListTopics(listing)
	if err != nil {
		return nil, err
	}
	marker := regexp.MustCompile(`^` + kitPrefix + `[a-z2-7]{26}$`)
	silent := slices.DeleteFunc(topics.Names(), func(name string) bool { return !marker.MatchString(name) || existsHere(name) })
	first, err := l.beatsOf(ctx, silent)
	for since := time.Now(); err == nil && len(first) > 0; {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(beatEvery / 2):
		}
		isLast := time.Since(since) > silentFor
		var now map[string]int64
		now, err = l.beatsOf(ctx, slices.Collect(maps.Keys(first)))
		maps.DeleteFunc(first, func(id string, before int64) bool {
			beats, isRead := now[id]
			return !isRead || beats != before
		})
		if isLast {
			break
		}
	}
	return slices.Sorted(maps.Keys(first)), err
}

func existsHere(id string) bool {
	socket, err := net.DialTimeout("unix", socketOf(id), dialTimeout)
	if err == nil {
		socket.Close()
	}
	return err == nil
}

// beatsOf leaves out a marker that is gone or has no leader, because its silence proves nothing.
func (l lender) beatsOf(ctx context.Context, markers []string) (map[string]int64, error) {
	beats := map[string]int64{}
	for _, id := range markers {
		ends, err := l.ListEndOffsets(ctx, id)
		if end, has := ends.Lookup(id, 0); has && err == nil && end.Err == nil {
			beats[id] = end.Offset
		}
	}
	return beats, ctx.Err()
}
