package playscenes

import (
	"testing"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/config"
)

func TestOnlyJobThatIsDoneLateExcusesShortWait(t *testing.T) {
	const shortWait, longWait = time.Second, time.Minute
	lostButAccepted := passOf(Scene{})
	lostButAccepted.Log.Events = []deliverylog.Event{{What: deliverylog.JobOverdue}}
	for name, c := range map[string]struct {
		control Outcome
		waited  time.Duration
		want    result
	}{
		"done in time":          {passOf(Scene{}), shortWait / 2, passed},
		"done late":             {passOf(Scene{}), 2 * shortWait, wasLate},
		"lost":                  {violating(model.NoLostEffect, deliverylog.JobOverdue), longWait, timedOut},
		"lost by accepted risk": {lostButAccepted, longWait, timedOut},
		"doubled":               {violating(model.AtMostOneEffect), 2 * shortWait, failed},
	} {
		c.control.JobWait.Lasted = c.waited
		first := violating(model.NoLostEffect, deliverylog.JobOverdue)
		first.JobWait = JobWait{Lasted: shortWait, WasCutShort: true}
		s := &Series{Player: sameAgain{result: &c.control}, Config: &config.Config{}}
		got, err := (&confirmation{series: s, first: &first}).playWithLongWait(t.Context())
		if got != c.want || err != nil {
			t.Errorf("%s: got %d, %v; want %d", name, got, err, c.want)
		}
	}
}
