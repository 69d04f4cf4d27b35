package kafka

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// kitPrefix begins each name that a space makes.
const kitPrefix = "effectonce-"

// space is the part of a lent cluster that belongs to one Broker. It is the Broker's only network, so the consumers and
// the Broker's own requests pass the same boundary.
type space struct {
	*names
	admin clusterAdmin // bypasses the boundary

	ctx     context.Context // ends at stop
	cancel  context.CancelFunc
	running sync.WaitGroup

	copying sync.Mutex      // each request waits for it, so none overtakes a write that waits for its topic
	copied  map[string]bool // by the topics that clients have named; false: the cluster has no original

	mu      sync.Mutex
	failure error
}

// Borrow uses a real cluster without TLS and without a login. It keeps the Broker and its connections away from all that the cluster holds.
//
// Clients see an empty cluster: their topics, groups and transactional ids get a random prefix on the way. Names that begin with
// the returned prefix stay as they are. If a client names a topic of the cluster, it gets an empty copy. A request that could
// reach further, such as CreateAcls, is refused, and Topics and Close report it.
//
// Close deletes the topics and groups. After a kill, [RemoveAbandoned] does.
func Borrow(ctx context.Context, addresses []string) (_ *Broker, prefix string, err error) {
	id := kitPrefix + strings.ToLower(rand.Text())
	s := &space{names: newNames(id), copied: map[string]bool{}}
	s.admin, err = dialCluster(addresses)
	if err != nil {
		return nil, "", err
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	if err := s.startHeartbeat(ctx); err != nil {
		s.stop()
		s.admin.Close()
		return nil, "", fmt.Errorf("kafka: attach to %q: %w", addresses, err)
	}
	b, err := open(nil, s, addresses)
	if err != nil {
		return nil, "", errors.Join(err, s.close())
	}
	b.space = s
	return b, s.verbatimPrefix(), nil
}

// fail keeps the first reason why clients did not get what the cluster would have given them.
func (s *space) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() == nil && s.failure == nil {
		s.failure = err
	}
}

// failed returns the error that fail has kept. s is nil in a Broker without a space.
func (s *space) failed() error {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failure
}

// stop ends all connections and the heartbeat.
func (s *space) stop() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.running.Wait()
}

func (s *space) close() error {
	s.stop()
	defer s.admin.Close()
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	hadMarker, err := s.admin.remove(ctx, s.names)
	if err != nil {
		err = fmt.Errorf("kafka: delete the topics and groups %s*: %w", s.id, err)
	} else if !hadMarker {
		err = fmt.Errorf("kafka: another program has deleted the topic %s; a run does that with all topics of a test that stands still for %v",
			s.id, silenceTimeout)
	}
	return errors.Join(s.failed(), err)
}

// clusterAdmin is a client that sees the whole cluster.
type clusterAdmin struct {
	*kadm.Client
	raw *kgo.Client
}

func dialCluster(addresses []string) (clusterAdmin, error) {
	if len(addresses) == 0 {
		return clusterAdmin{}, errors.New("kafka: attach: no address")
	}
	client, err := kgo.NewClient(
		kgo.SeedBrokers(addresses...),
		kgo.Dialer((&net.Dialer{Timeout: dialTimeout}).DialContext),
		kgo.MetadataMinAge(retryDelay),
	)
	if err != nil {
		return clusterAdmin{}, fmt.Errorf("kafka: addresses %q: %w", addresses, err)
	}
	return clusterAdmin{kadm.NewClient(client), client}, nil
}

// remove deletes the groups and topics of a space. Its marker goes last, so that a later run can finish the work.
func (a clusterAdmin) remove(ctx context.Context, n *names) (hadMarker bool, err error) {
	topics, topicsErr := a.ListTopics(ctx)
	groups, groupsErr := a.ListGroups(ctx)
	if err := errors.Join(topicsErr, groupsErr); err != nil {
		return false, err
	}
	ownGroups := slices.DeleteFunc(groups.Groups(), n.isForeign)
	for _, group := range ownGroups {
		err = errors.Join(err, a.deleteGroup(ctx, group))
	}
	ownTopics := slices.DeleteFunc(topics.Names(), n.isForeign)
	err = errors.Join(err, a.deleteTopics(ctx, ownTopics...))
	if err != nil {
		return false, err
	}
	return topics.Has(n.id), a.deleteTopics(ctx, n.id)
}

func (a clusterAdmin) deleteTopics(ctx context.Context, topics ...string) error {
	deleted, err := a.DeleteTopics(ctx, topics...)
	for _, topic := range deleted {
		if !errors.Is(topic.Err, kerr.UnknownTopicOrPartition) {
			err = errors.Join(err, topic.Err)
		}
	}
	return err
}

// deleteGroup removes the members first, because those of a killed run stay until their sessions end.
func (a clusterAdmin) deleteGroup(ctx context.Context, group string) error {
	described, err := a.DescribeGroups(ctx, group)
	for _, m := range described[group].Members {
		err = errors.Join(err, leave(ctx, a.raw, member{group, m.MemberID}))
	}
	if err != nil {
		return err
	}
	if _, err := a.DeleteGroup(ctx, group); !errors.Is(err, kerr.GroupIDNotFound) {
		return err
	}
	return nil
}
