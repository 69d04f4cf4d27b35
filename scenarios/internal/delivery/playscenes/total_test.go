package playscenes

import (
	"testing"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/config"
)

func TestOnlyFaultsThatMessagesMetCount(t *testing.T) {
	lost := deliverylog.Event{Message: 1, What: deliverylog.LostRequest}
	retried := deliverylog.Event{Message: 1, What: deliverylog.Retried}
	lostPoll := deliverylog.Event{What: deliverylog.LostRequest}
	retriedPoll := deliverylog.Event{What: deliverylog.Retried}
	for _, c := range []struct {
		name   string
		events []deliverylog.Event
		want   int
	}{
		{"a fault", []deliverylog.Event{lost}, 1},
		{"a fault that a retry hid", []deliverylog.Event{lost, retried}, 0},
		{"a fault without a message", []deliverylog.Event{lostPoll}, 0},
		{"a fault beside the retry of a poll", []deliverylog.Event{lost, lostPoll, retriedPoll}, 1},
	} {
		s := &Series{Config: &config.Config{}}
		s.Begin()
		s.count(&Outcome{Log: &deliverylog.Log{Events: c.events}})
		if got := s.report.Counts.Faults; got != c.want {
			t.Errorf("%s: %d faults, want %d", c.name, got, c.want)
		}
	}
}
