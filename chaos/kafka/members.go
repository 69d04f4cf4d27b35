package kafka

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// join forwards a JoinGroup and learns from the reply which member the consumer is. The reply may take as long as a
// rebalance.
func (l *link) join(q *request, message *kmsg.JoinGroupRequest) ([]byte, error) {
	m := member{message.Group, message.MemberID} // the id is empty at the first join
	l.broker.noteSubscription(message)
	l.expiring.Lock()
	l.mu.Lock()
	l.seen.groups[m.group] = true
	delete(l.seen.assigned, m)
	if m.id != "" {
		l.members[m] = l.upstream
	}
	l.mu.Unlock()
	l.expiring.Unlock()
	reply, err := l.forward(q)
	if err == nil {
		m, err = l.joinedAs(m, q, reply)
	}
	if m.id == "" {
		return reply, err
	}
	l.mu.Lock()
	expired := l.expired
	if expired {
		delete(l.members, m)
	} else {
		l.members[m] = nil
	}
	l.mu.Unlock()
	if expired { // nobody waits for this reply any more
		ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
		defer cancel()
		return nil, leave(ctx, l.broker.client, m)
	}
	return reply, err
}

// joinedAs returns the member that a reply names. A broker may give a new member its id with an error, and expect it to
// join again; it counts as a member from then on.
func (l *link) joinedAs(m member, q *request, reply []byte) (member, error) {
	decoded, err := q.decodeReply(reply)
	if err != nil {
		return m, err
	}
	response := decoded.(*kmsg.JoinGroupResponse)
	if response.ErrorCode == 0 || response.ErrorCode == kerr.MemberIDRequired.Code {
		m.id = response.MemberID
	}
	return m, nil
}

func (l *link) syncGroup(q *request) ([]byte, error) {
	l.expiring.Lock()
	l.syncs.Add(1)
	l.expiring.Unlock()
	defer l.syncs.Add(-1)
	return l.membership(q)
}

// leaderSyncsWithin ends the wait for a leader that hangs.
const leaderSyncsWithin = 2 * time.Second

// lockBetweenSyncs locks expiring once no member waits for its assignment. If such a member leaves, kfake never answers
// it, and the group's next rebalance lasts until its timeout.
func (c *Connection) lockBetweenSyncs() {
	until := time.Now().Add(leaderSyncsWithin)
	c.expiring.Lock()
	for c.syncs.Load() > 0 && time.Now().Before(until) {
		c.expiring.Unlock()
		time.Sleep(time.Millisecond)
		c.expiring.Lock()
	}
}
