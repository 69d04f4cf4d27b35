package kafka

import (
	"crypto/rand"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const maxTopicName = 249

type topicID = [16]byte

// names translates between the names that clients use and those in the cluster.
type names struct {
	id string // begins all names in the cluster, and is the name of the marker

	mu  sync.Mutex
	own map[topicID]bool // the ids of the space's topics
	// A client must not reach a foreign topic by its id, so the cluster gets a random id in its place. decoys maps these
	// random ids back to those that the client sent.
	decoys map[topicID]topicID
}

func newNames(id string) *names {
	return &names{id: id, own: map[topicID]bool{}, decoys: map[topicID]topicID{}}
}

// verbatimPrefix begins the names that are the same on both sides.
func (n *names) verbatimPrefix() string { return n.id + "-" }

// addedPrefix is put before all other names on their way to the cluster.
func (n *names) addedPrefix() string { return n.id + "." }

func (n *names) inCluster(name string) string {
	if strings.HasPrefix(name, n.verbatimPrefix()) {
		return name
	}
	return n.addedPrefix() + name
}

func (n *names) isForeign(inCluster string) bool {
	return !strings.HasPrefix(inCluster, n.verbatimPrefix()) && !strings.HasPrefix(inCluster, n.addedPrefix())
}

// isConfined says whether a request can change only what it names.
func isConfined(key kmsg.Key) bool {
	switch key {
	case kmsg.Metadata, kmsg.DescribeCluster, kmsg.FindCoordinator, kmsg.GetTelemetrySubscriptions, kmsg.PushTelemetry,
		kmsg.Produce, kmsg.Fetch, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch, kmsg.DeleteRecords,
		kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup, kmsg.DescribeGroups, kmsg.ListGroups, kmsg.DeleteGroups,
		kmsg.OffsetCommit, kmsg.OffsetFetch, kmsg.OffsetDelete,
		kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.TxnOffsetCommit, kmsg.EndTxn,
		kmsg.DescribeProducers, kmsg.DescribeTransactions, kmsg.ListTransactions,
		kmsg.CreateTopics, kmsg.CreatePartitions, kmsg.DeleteTopics, kmsg.DescribeLogDirs, kmsg.ListPartitionReassignments,
		kmsg.DescribeConfigs, kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs:
		return true
	}
	return false
}

// meaning is what a text or an id in a message stands for.
type meaning int

const (
	unknownField meaning = iota
	plainField
	topicField
	topicIDField
	groupField
	transactionField
	clusterField // a resource that is neither a topic nor a group, such as a node
	errorField
)

// meaningOf relies on kmsg, which gives a field the same name in all messages.
func meaningOf(parent reflect.Value, field string) meaning {
	switch field {
	case "Topic", "Topics", "TopicNames":
		return topicField
	case "TopicID":
		return topicIDField
	case "Group", "Groups", "CoordinatorKey", "CoordinatorKeys", "Key":
		return groupField
	case "TransactionID", "TransactionalID", "TransactionalIDs":
		return transactionField
	case "ResourceName":
		switch kmsg.ConfigResourceType(parent.FieldByName("ResourceType").Int()) {
		case kmsg.ConfigResourceTypeTopic:
			return topicField
		case kmsg.ConfigResourceTypeGroupConfig:
			return groupField
		}
		return clusterField
	case "ErrorMessage":
		return errorField
	case "MemberID", "InstanceID", "Reason", "Protocol", "ProtocolType", "Metadata", // within a group
		"Name", "Value", "ConfigNames", "StatesFilter", "StateFilters", "TypesFilter",
		"Rack", "ClusterID", "ClientInstanceID", "ReplicaDirectoryID":
		return plainField
	}
	return unknownField
}

// visitor gets a text or an id, with the name and the meaning of its field.
type visitor func(v reflect.Value, field string, m meaning) (keep bool)

// walk visits each text and each id in a message. If visit returns false, the innermost list around that value loses its
// element.
func walk(v reflect.Value, field string, m meaning, visit visitor) (keep bool) {
	switch v.Kind() {
	case reflect.String, reflect.Array:
		return visit(v, field, m)
	case reflect.Pointer:
		return v.IsNil() || walk(v.Elem(), field, m, visit)
	case reflect.Slice:
		if kind := v.Type().Elem().Kind(); kind >= reflect.Int && kind <= reflect.Uint64 {
			break // bytes or numbers hold no names
		}
		kept := 0
		for i := range v.Len() {
			if walk(v.Index(i), field, m, visit) {
				v.Index(kept).Set(v.Index(i))
				kept++
			}
		}
		v.SetLen(kept)
	case reflect.Struct:
		for f, value := range v.Fields() {
			if f.IsExported() && !walk(value, f.Name, meaningOf(v, f.Name), visit) {
				return false
			}
		}
	}
	return true
}

// toCluster gives a request the cluster's names, and returns the topics that the client has named. An error means that the
// request must not reach the cluster.
func (n *names) toCluster(request kmsg.Request) (topics []string, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	refuse := func(why error) {
		if err == nil {
			err = why
		}
	}
	walk(reflect.ValueOf(request), "", unknownField, func(v reflect.Value, field string, m meaning) bool {
		switch {
		case m == clusterField && kmsg.Key(request.Key()) != kmsg.DescribeConfigs:
			refuse(errors.New("it changes the settings of the cluster"))
		case m == groupField: // the empty name is a valid group
			v.SetString(n.inCluster(v.String()))
		case v.IsZero():
		case m == unknownField:
			refuse(fmt.Errorf("its field %s could name what belongs to others", field))
		case m == transactionField:
			v.SetString(n.inCluster(v.String()))
		case m == topicField:
			name := v.String()
			topics = append(topics, name)
			v.SetString(n.inCluster(name))
			if v.Len() > maxTopicName && len(name) <= maxTopicName {
				refuse(fmt.Errorf("the name of the topic %q leaves no room for a prefix of %d characters", name, len(n.addedPrefix())))
			}
		case m == topicIDField && !n.own[topicID(v.Bytes())]:
			var decoy topicID
			rand.Read(decoy[:])
			n.decoys[decoy] = topicID(v.Bytes())
			copy(v.Bytes(), decoy[:])
		}
		return true
	})
	return topics, err
}

// toClient gives a reply the client's names, and leaves out all that is foreign.
func (n *names) toClient(response kmsg.Response) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.learnIDs(response)
	walk(reflect.ValueOf(response), "", unknownField, func(v reflect.Value, _ string, m meaning) bool {
		switch {
		case v.IsZero():
		case m == errorField:
			v.SetString(strings.ReplaceAll(v.String(), n.addedPrefix(), ""))
		case m == topicField, m == groupField, m == transactionField:
			if n.isForeign(v.String()) {
				return false
			}
			v.SetString(strings.TrimPrefix(v.String(), n.addedPrefix()))
		case m == topicIDField && !n.own[topicID(v.Bytes())]:
			asked, isDecoy := n.decoys[topicID(v.Bytes())]
			copy(v.Bytes(), asked[:])
			return isDecoy
		}
		return true
	})
}

// learnIDs reads the replies that tie an id to a name.
func (n *names) learnIDs(response kmsg.Response) {
	learn := func(name *string, id topicID) {
		_, isDecoy := n.decoys[id]
		if name != nil && !n.isForeign(*name) && !isDecoy {
			n.own[id] = true
		}
	}
	switch r := response.(type) {
	case *kmsg.MetadataResponse:
		for _, t := range r.Topics {
			learn(t.Topic, t.TopicID)
		}
	case *kmsg.CreateTopicsResponse:
		for _, t := range r.Topics {
			learn(&t.Topic, t.TopicID)
		}
	case *kmsg.DeleteTopicsResponse:
		for _, t := range r.Topics {
			learn(t.Topic, t.TopicID)
		}
	}
}
