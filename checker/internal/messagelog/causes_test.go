package messagelog_test

import (
	"slices"
	"testing"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

func TestStoreErrorCountsAfterRestart(t *testing.T) {
	for name, c := range map[string]struct {
		steps []deliverylog.Step
		want  messagelog.Causes
	}{
		"a crash loses a request": {
			[]deliverylog.Step{deliverylog.JobBegins, deliverylog.WorkerCrashed, deliverylog.LostRequest},
			messagelog.Causes{model.CrashedWorker},
		},
		"a restarted worker loses a request": {
			[]deliverylog.Step{deliverylog.JobBegins, deliverylog.WorkerCrashed, deliverylog.JobBegins, deliverylog.LostRequest},
			messagelog.Causes{model.CrashedWorker, model.StoreError},
		},
		"a worker takes a job during its shutdown": {
			[]deliverylog.Step{deliverylog.JobBegins, deliverylog.ContextEnded, deliverylog.JobBegins, deliverylog.LostRequest},
			messagelog.Causes{model.Shutdown},
		},
	} {
		var log deliverylog.Log
		jobs := 0
		for _, step := range c.steps {
			if step == deliverylog.JobBegins {
				jobs++
			}
			log.Events = append(log.Events, deliverylog.Event{Message: 1, Delivery: jobs, Worker: 1, What: step})
		}
		if got := messagelog.CausesIn(&log); !slices.Equal(got, c.want) {
			t.Errorf("%s: got the causes %v, want %v", name, got, c.want)
		}
	}
}
