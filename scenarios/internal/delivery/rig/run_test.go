package rig

import (
	"slices"
	"testing"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
)

// Each proxy counts its own connections, and a worker that is started again has a new proxy.
func TestLogTellsConnectionsApart(t *testing.T) {
	run, before, after := newRig().NewRun(nil, nil), new(instance.Instance), new(instance.Instance)
	run.Add(deliverylog.Event{Message: 1, Delivery: 1, Worker: 1, What: deliverylog.Delivered})
	type connection struct {
		of     *instance.Instance
		number int
	}
	for _, on := range []connection{{before, 7}, {before, 9}, {before, 7}, {after, 7}} {
		stop := &instance.Stop{Call: &instance.Call{Instance: on.of}, Request: &proxy.Request{Connection: on.number}}
		run.AddStop(deliverylog.Event{Message: 1, Delivery: 1, Worker: 1}, instance.Event{At: time.Now(), What: deliverylog.Statement, Detail: "BEGIN", Stop: stop})
	}
	stored, err := deliverylog.Parse(run.Recorded("", 0).Print())
	if err != nil {
		t.Fatal(err)
	}
	var got []int
	for _, e := range stored.Events {
		got = append(got, e.Connection)
	}
	if want := []int{0, 1, 2, 1, 3}; !slices.Equal(got, want) {
		t.Errorf("connections %v, want %v", got, want)
	}
}
