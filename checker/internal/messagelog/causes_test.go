package messagelog_test

import (
	"slices"
	"testing"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model"
)

func TestStoreErrorCountsAfterRestart(t *testing.T) {
	for name, c := range map[string]struct {
		steps []model.DeliveryStep
		want  messagelog.Causes
	}{
		"a crash loses a request": {
			[]model.DeliveryStep{model.JobBegins, model.WorkerCrashed, model.LostRequest},
			messagelog.Causes{model.CrashedWorker},
		},
		"a restarted worker loses a request": {
			[]model.DeliveryStep{model.JobBegins, model.WorkerCrashed, model.JobBegins, model.LostRequest},
			messagelog.Causes{model.CrashedWorker, model.StoreError},
		},
		"a worker takes a job during its shutdown": {
			[]model.DeliveryStep{model.JobBegins, model.ContextEnded, model.JobBegins, model.LostRequest},
			messagelog.Causes{model.Shutdown},
		},
	} {
		var log model.DeliveryLog
		jobs := 0
		for _, step := range c.steps {
			if step == model.JobBegins {
				jobs++
			}
			log.Events = append(log.Events, model.DeliveryEvent{Message: 1, Delivery: jobs, Worker: 1, What: step})
		}
		if got := messagelog.CausesIn(&log); !slices.Equal(got, c.want) {
			t.Errorf("%s: got the causes %v, want %v", name, got, c.want)
		}
	}
}
