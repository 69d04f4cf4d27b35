package rig

import (
	"testing"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
)

func TestSummerTimeProlongsLeaseNoticeably(t *testing.T) {
	const lease = 5 * time.Minute
	r := &Rig{}
	r.Profile.shortLease = lease
	for shift, want := range map[time.Duration]string{0: "", time.Hour: "the lease ends late"} {
		claim := func(after time.Duration) (bool, *deliverylog.Log, error) {
			events := []deliverylog.Event{{What: deliverylog.WorkerCrashed}, {What: deliverylog.TimePasses, At: after}}
			return after >= lease+shift, &deliverylog.Log{Events: events}, nil
		}
		if wrong, err := firstWrongAnswer(r.timeQuestions(claim, nil)); wrong != want || err != nil {
			t.Errorf("shifted by %v: %q, %v", shift, wrong, err)
		}
	}
}
