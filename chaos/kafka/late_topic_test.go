package kafka

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestCommitWaitsForLateTopic(t *testing.T) {
	b, err := Start()
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	late := b.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.UnknownTopicOrPartition, Count: 2})
	err = errors.Join(b.CreateTopic(t.Context(), "orders", 1), b.Commit(t.Context(), "billing", "orders", map[int32]int64{0: 0}))
	if err != nil || late.Hits() != 2 {
		t.Errorf("%v, after %d refusals", err, late.Hits())
	}
}
