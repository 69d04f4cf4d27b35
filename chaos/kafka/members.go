package kafka

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// join forwards a JoinGroup and learns from the reply which member the consumer is. The reply may take as long as a
// rebalance.
func (l *link) join(q *request, message *kmsg.JoinGroupRequest) ([]byte, error) {
	if err := q.decode(); err != nil {
		return nil, err
	}
	m := member{message.Group, message.MemberID} // the id is empty at the first join
	l.broker.remember(l.broker.groups, m.group)
	l.mu.Lock()
	l.seen.groups[m.group] = true
	delete(l.seen.assigned, m)
	if m.id != "" {
		l.members[m] = l.upstream
	}
	l.mu.Unlock()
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
