package rig

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

func newRig() *Rig { return New(&adapters.Harness{Name: "test"}, &config.Config{}, plan.Handler) }

func told(r *Rig) string {
	var report checker.Report
	r.addTo(&report)
	return fmt.Sprintf("observed %q, gaps %q", report.Observed, report.Gaps)
}

func TestLeaseIsToldOnlyWithItsWitness(t *testing.T) {
	for name, c := range map[string]struct {
		first  deliverylog.Step
		passes func(asked time.Duration) time.Duration
		want   string
	}{
		"a crash, and time passes": {deliverylog.WorkerCrashed, func(d time.Duration) time.Duration { return d }, "lease: 5m"},
		"no crash":                 {deliverylog.Acknowledged, func(d time.Duration) time.Duration { return d }, ""},
		"too little time":          {deliverylog.WorkerCrashed, func(d time.Duration) time.Duration { return d / 2 }, ""},
	} {
		r := newRig()
		_, err := r.MeasureLease(func(after time.Duration) (bool, *deliverylog.Log, error) {
			return after > 5*time.Minute, &deliverylog.Log{Events: []deliverylog.Event{{What: c.first}, {What: deliverylog.TimePasses, At: c.passes(after)}}}, nil
		}, time.Second)
		_, isUnknown := errors.AsType[Unmeasured](err)
		if got := strings.Join(r.soFar.Observed, "; "); got != c.want || isUnknown != (c.want == "") {
			t.Errorf("%s: %q, %v; want %q", name, got, err, c.want)
		}
	}
}

func TestWindowIsToldOnlyWithItsWitness(t *testing.T) {
	violated := func(id model.InvariantID, wrong string) playscenes.Outcome {
		return playscenes.Outcome{Report: checker.Report{Verdict: checker.Violated, Reasons: []checker.Reason{{Invariant: id, Wrong: wrong}}}}
	}
	for want, afterAnHour := range map[string]playscenes.Outcome{
		`observed ["dedup window: 1h"]`:                             violated(model.AtMostOneEffect, "DOUBLED"),
		`observed ["dedup window: more than 30 days"]`:              {},
		`observed [], gaps ["the length of the dedup window (the k`: {Missed: true},
		`observed [], gaps ["the length of the dedup window (a mes`: violated(model.EveryMessageEnds, "STUCK"),
	} {
		r, probes := newRig(), 0
		var probe WindowProbe = func(after time.Duration) (*playscenes.Outcome, error) {
			if probes++; probes == 1 || after < time.Hour { // a busy machine spoils the first one
				return &playscenes.Outcome{Missed: probes == 1}, nil
			}
			return &afterAnHour, nil
		}
		if err := r.TellWindow(observe.Measure(probe.Forgets)); err != nil || !strings.HasPrefix(told(r), want) {
			t.Errorf("%s, %v; want %s", told(r), err, want)
		}
	}
}

func TestSecondRigChecksTheLeaseWithOneProbe(t *testing.T) {
	measure := func(r *Rig, lease time.Duration) (found observe.Span, probes int) {
		found, err := r.MeasureLease(func(after time.Duration) (bool, *deliverylog.Log, error) {
			probes++
			return after > lease, &deliverylog.Log{Events: []deliverylog.Event{{What: deliverylog.WorkerCrashed}, {What: deliverylog.TimePasses, At: after}}}, nil
		}, 0)
		if err != nil {
			t.Fatal(err)
		}
		return found, probes
	}
	first, second := newRig(), newRig()
	want, _ := measure(first, time.Minute)
	second.Profile = first.Profile
	if got, probes := measure(second, time.Minute); got != want || probes != 1 {
		t.Errorf("%v after %d probes, want %v after one", got, probes, want)
	}
	if got, _ := measure(second, 10*time.Minute); got.Most < 10*time.Minute {
		t.Errorf("a longer claim is taken for one of %v", got)
	}
}
