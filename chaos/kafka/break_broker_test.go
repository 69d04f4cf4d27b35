package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestMovedLeaderRepeatsNoMessage(t *testing.T) {
	b := withMessages(t, 3)
	c := connect(t, b, Options{})
	client := newClient(t, c)
	if err := client.CommitRecords(limited(t), read(t, client, 3)...); err != nil {
		t.Fatal(err)
	}
	if err := b.MoveLeader(topic, 0); err != nil {
		t.Fatal(err)
	}
	before := c.Requests()
	eventually(t, "the consumer asks the new leader", func() bool { return c.Requests() > before+10 })
	publish(t, b, 3, 4)
	if r := read(t, client, 1); r[0].Offset != 3 {
		t.Errorf("the next message has offset %d, want 3", r[0].Offset)
	}
}

func TestConsumerFollowsMovedCoordinator(t *testing.T) {
	b := withMessages(t, 1)
	client := newClient(t, connect(t, b, Options{}))
	records := read(t, client, 1)
	before := b.cluster.CoordinatorFor(group)
	if err := b.MoveCoordinator(group); err != nil {
		t.Fatal(err)
	}
	if after := b.cluster.CoordinatorFor(group); after == before {
		t.Errorf("the coordinator is still node %d", after)
	}
	if err := client.CommitRecords(limited(t), records...); err != nil {
		t.Error(err)
	}
	if at := committed(t, b); at != 1 {
		t.Errorf("committed %d, want 1", at)
	}
}

// franz-go asks any node or seed that it knows for the new coordinator, and fails a commit if two in a row are gone.
// So the only seed is the controller, which stays, and the client learns of each removal before it commits.
func TestConsumerSurvivesRemovedNodes(t *testing.T) {
	b := withMessages(t, 1)
	c := connect(t, b, Options{})
	controller := c.listeners[b.nodes[nodesAtStart-1]].Addr().String()
	client := newClient(t, c, kgo.SeedBrokers(controller))
	read(t, client, 1)
	for i := 1; i < nodesAtStart; i++ {
		if err := b.RemoveNode(topic, 0); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the client forgets the node", func() bool {
			client.ForceMetadataRefresh()
			return len(client.DiscoveredBrokers()) == nodesAtStart-i
		})
		publish(t, b, i, i+1)
		if err := client.CommitRecords(limited(t), read(t, client, 1)...); err != nil {
			t.Error(err)
		}
	}
	if err := b.RemoveNode(topic, 0); err == nil {
		t.Error("the last node was removed")
	}
}

func TestFailedFetchesAreRepeated(t *testing.T) {
	b := withMessages(t, 1)
	client := newClient(t, connect(t, b, Options{}))
	read(t, client, 1)
	failed, err := b.FailFetches(topic, 0, 2)
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "two fetches fail", func() bool { return failed() == 2 })
	publish(t, b, 1, 2)
	read(t, client, 1)
	if n := failed(); n != 2 {
		t.Errorf("%d fetches failed, want 2", n)
	}
}
