package kafka

import (
	"cmp"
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

// space is the part of a lent cluster that belongs to one Broker. It is the Broker's only network, so the consumers and the
// Broker's own requests pass the same boundary.
type space struct {
	*names
	lender lender // beyond the boundary

	life    context.Context
	end     context.CancelFunc
	running sync.WaitGroup

	copying sync.Mutex      // each request waits for it, so none overtakes a write that waits for its topic
	copied  map[string]bool // by the topics that clients have named; false: the cluster has no original

	mu      sync.Mutex
	failure error
}

// Borrow uses a real cluster as [Attach] does, but keeps the Broker and its connections away from all that the cluster holds.
//
// Clients see an empty cluster: their topics, groups and transactional ids get a random prefix on the way. Names that begin with
// the returned prefix stay as they are. If a client names a topic of the cluster, it gets an empty copy. A request that could
// reach further, such as CreateAcls, is refused, and Topics and Close report it.
//
// Close deletes the topics and groups. After a kill, [RemoveAbandoned] does.
func Borrow(ctx context.Context, addresses []string) (_ *Broker, prefix string, err error) {
	s := &space{names: newNames(kitPrefix + strings.ToLower(rand.Text())), copied: map[string]bool{}}
	if s.lender, err = dialLender(addresses); err != nil {
		return nil, "", err
	}
	s.life, s.end = context.WithCancel(context.Background())
	if err := s.arrive(ctx); err != nil {
		s.leave()
		s.lender.Close()
		return nil, "", fmt.Errorf("kafka: attach to %q: %w", addresses, err)
	}
	b, err := open(nil, s, addresses)
	if err != nil {
		return nil, "", errors.Join(err, s.close())
	}
	b.space = s
	return b, s.verbatim(), nil
}

// fail keeps the first reason why clients did not get what the cluster would have given them.
func (s *space) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.life.Err() == nil {
		s.failure = cmp.Or(s.failure, err)
	}
}

// failed returns that reason. A Broker without a space has none.
func (s *space) failed() error {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failure
}

// leave ends all connections and the signs of life.
func (s *space) leave() {
	s.mu.Lock()
	s.end()
	s.mu.Unlock()
	s.running.Wait()
}

func (s *space) close() error {
	s.leave()
	defer s.lender.Close()
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	wasMarked, err := s.lender.remove(ctx, s.names)
	if err != nil {
		err = fmt.Errorf("kafka: delete the topics and groups %s*: %w", s.id, err)
	} else if !wasMarked {
		err = fmt.Errorf("kafka: another program has deleted the topic %s; a run does that with all topics of a test that stands still for %v", s.id, silentFor)
	}
	return errors.Join(s.failed(), err)
}

// lender is a client that sees the whole cluster.
type lender struct {
	*kadm.Client
	raw *kgo.Client
}

func dialLender(addresses []string) (lender, error) {
	if len(addresses) == 0 {
		return lender{}, errors.New("kafka: attach: no address")
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(addresses...), kgo.Dialer((&net.Dialer{Timeout: dialTimeout}).DialContext), kgo.MetadataMinAge(retryDelay))
	if err != nil {
		return lender{}, fmt.Errorf("kafka: addresses %q: %w", addresses, err)
	}
	return lender{kadm.NewClient(client), client}, nil
}

// remove deletes the groups and topics of a space. Its marker goes last, so that a later run can finish the work.
func (l lender) remove(ctx context.Context, of *names) (wasMarked bool, err error) {
	topics, err := l.ListTopics(ctx)
	groups, groupsErr := l.ListGroups(ctx)
	if err = errors.Join(err, groupsErr); err != nil {
		return false, err
	}
	for _, group := range slices.DeleteFunc(groups.Groups(), of.isForeign) {
		err = errors.Join(err, l.deleteGroup(ctx, group))
	}
	if err = errors.Join(err, l.deleteTopics(ctx, slices.DeleteFunc(topics.Names(), of.isForeign)...)); err != nil {
		return false, err
	}
	return topics.Has(of.id), l.deleteTopics(ctx, of.id)
}

func (l lender) deleteTopics(ctx context.Context, topics ...string) error {
	deleted, err := l.DeleteTopics(ctx, topics...)
	for _, topic := range deleted {
		if !errors.Is(topic.Err, kerr.UnknownTopicOrPartition) {
			err = errors.Join(err, topic.Err)
		}
	}
	return err
}

// deleteGroup removes the members first, because those of a killed run stay until their sessions end.
func (l lender) deleteGroup(ctx context.Context, group string) error {
	described, err := l.DescribeGroups(ctx, group)
	for _, m := range described[group].Members {
		err = errors.Join(err, leave(ctx, l.raw, member{group, m.MemberID}))
	}
	if err != nil {
		return err
	}
	if _, err := l.DeleteGroup(ctx, group); !errors.Is(err, kerr.GroupIDNotFound) {
		return err
	}
	return nil
}
