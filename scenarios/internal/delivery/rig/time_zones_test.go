package rig

import (
	"testing"
	"time"

	"github.com/effectonce/effectonce/model"
)

func TestSummerTimeProlongsLeaseNoticeably(t *testing.T) {
	const lease = 5 * time.Minute
	r := &Rig{}
	r.Profile.shortLease = lease
	for shift, want := range map[time.Duration]string{0: "", time.Hour: "the lease ends late"} {
		claim := func(after time.Duration) (bool, *model.DeliveryLog, error) {
			events := []model.DeliveryEvent{{What: model.WorkerCrashed}, {What: model.TimePasses, At: after}}
			return after >= lease+shift, &model.DeliveryLog{Events: events}, nil
		}
		if wrong, err := firstWrongAnswer(r.timeQuestions(claim, nil)); wrong != want || err != nil {
			t.Errorf("shifted by %v: %q, %v", shift, wrong, err)
		}
	}
}
