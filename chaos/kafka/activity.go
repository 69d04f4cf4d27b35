package kafka

import (
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Activity is what the broker has seen of a consumer in one group and one topic.
type Activity struct {
	// IsMember says that the consumer has its assignment. It is false during a rebalance, and after the session has ended.
	IsMember bool
	// AwaitsKIP848 says that the consumer has looked for the group, and sent no JoinGroup. A client that speaks only
	// the newer group protocol does that, because the proxy does not offer that protocol.
	AwaitsKIP848 bool
	Heartbeat    time.Time           // the last one; zero: none
	Fetches      map[int32]time.Time // the last one of each partition
	_            struct{}
}

// Activity returns what the consumer has done in a group and a topic.
func (c *Connection) Activity(group, topic string) Activity {
	c.mu.Lock()
	defer c.mu.Unlock()
	a := Activity{
		AwaitsKIP848: c.seen.sought[group] && !c.seen.groups[group] && len(c.seen.fetches[topic]) == 0,
		Heartbeat:    c.seen.heartbeats[group],
		Fetches:      maps.Clone(c.seen.fetches[topic]),
	}
	for m, pendingJoin := range c.members {
		if m.group == group && pendingJoin == nil && c.seen.assigned[m] {
			a.IsMember = true
		}
	}
	return a
}

// OnRebalance calls a function just before the reply to a heartbeat tells the consumer to join its group again.
func (c *Connection) OnRebalance(notify func()) { c.onRebalance.Store(&notify) }

func (l *link) findCoordinator(q *request, message *kmsg.FindCoordinatorRequest) ([]byte, error) {
	l.mu.Lock()
	for _, key := range append(message.CoordinatorKeys, message.CoordinatorKey) {
		l.seen.sought[key] = true
	}
	l.mu.Unlock()
	return l.askForAddresses(q)
}

// membership forwards a SyncGroup, a Heartbeat or a LeaveGroup, and notes whether the member has its assignment afterwards.
func (l *link) membership(q *request) ([]byte, error) {
	reply, err := l.forward(q)
	if err != nil {
		return nil, err
	}
	response, err := q.decodeReply(reply)
	if err != nil {
		return nil, err
	}
	endsAssignment := l.noteMembership(q.message, response)
	if notify := l.onRebalance.Load(); endsAssignment && notify != nil {
		(*notify)()
	}
	return reply, nil
}

// noteMembership reports whether a heartbeat has just told a member that its assignment is over.
func (l *link) noteMembership(request kmsg.Request, response kmsg.Response) (endsAssignment bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch r := request.(type) {
	case *kmsg.SyncGroupRequest:
		l.seen.assigned[member{r.Group, r.MemberID}] = response.(*kmsg.SyncGroupResponse).ErrorCode == 0
	case *kmsg.HeartbeatRequest:
		sender := member{r.Group, r.MemberID}
		code := response.(*kmsg.HeartbeatResponse).ErrorCode
		endsAssignment = l.seen.assigned[sender] && demandsJoin(code)
		l.seen.assigned[sender] = code == 0
		l.seen.heartbeats[r.Group] = time.Now()
	case *kmsg.LeaveGroupRequest:
		delete(l.seen.assigned, member{r.Group, r.MemberID}) // up to version 2
		for _, m := range r.Members {
			delete(l.seen.assigned, member{r.Group, m.MemberID})
		}
	}
	return endsAssignment
}

// demandsJoin is false for an error after which a member keeps its partitions, such as that of a coordinator which has moved.
func demandsJoin(code int16) bool {
	return code == kerr.RebalanceInProgress.Code || code == kerr.IllegalGeneration.Code || code == kerr.UnknownMemberID.Code
}
