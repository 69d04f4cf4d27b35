package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// slowLeader lets the other members wait for their assignment.
type slowLeader struct {
	kgo.GroupBalancer
	hasFollower chan struct{}
}

func (l slowLeader) MemberBalancer(all []kmsg.JoinGroupResponseMember) (kgo.GroupMemberBalancer, map[string]struct{}, error) {
	if len(all) > 1 {
		l.hasFollower <- struct{}{}
		time.Sleep(300 * time.Millisecond)
	}
	return l.GroupBalancer.MemberBalancer(all)
}

func TestMemberThatExpiresWhileItAwaitsItsAssignmentJoinsAgain(t *testing.T) {
	b := withMessages(t, 1)
	leader := slowLeader{kgo.RangeBalancer(), make(chan struct{}, 100)}
	options := []kgo.Opt{kgo.Balancers(leader), kgo.HeartbeatInterval(100 * time.Millisecond)}
	read(t, newClient(t, connect(t, b, Options{}), options...), 1)
	follower := connect(t, b, Options{})
	newClient(t, follower, options...)
	<-leader.hasFollower
	time.Sleep(100 * time.Millisecond) // for the follower's SyncGroup
	if err := follower.Expire(limited(t)); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the follower is a member again", func() bool { return members(t, b) == 2 })
}
