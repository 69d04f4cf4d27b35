package playscenes

import (
	"testing"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
)

func TestOnlyFaultsThatMessagesMetCount(t *testing.T) {
	lost := model.DeliveryEvent{Message: 1, What: model.LostRequest}
	retried := model.DeliveryEvent{Message: 1, What: model.Retried}
	lostPoll := model.DeliveryEvent{What: model.LostRequest}
	retriedPoll := model.DeliveryEvent{What: model.Retried}
	for _, c := range []struct {
		name   string
		events []model.DeliveryEvent
		want   int
	}{
		{"a fault", []model.DeliveryEvent{lost}, 1},
		{"a fault that a retry hid", []model.DeliveryEvent{lost, retried}, 0},
		{"a fault without a message", []model.DeliveryEvent{lostPoll}, 0},
		{"a fault beside the retry of a poll", []model.DeliveryEvent{lost, lostPoll, retriedPoll}, 1},
	} {
		s := &Series{Config: &config.Config{}}
		s.Begin()
		s.count(&Outcome{Log: &model.DeliveryLog{Events: c.events}})
		if got := s.report.Counts.Faults; got != c.want {
			t.Errorf("%s: %d faults, want %d", c.name, got, c.want)
		}
	}
}
