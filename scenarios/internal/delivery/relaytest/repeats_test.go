package relaytest_test

import (
	"testing"
	"time"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

func TestRepeatsHaveToEnd(t *testing.T) {
	testlevel.Long(t, "it waits for the recovery time")
	t.Parallel()
	for name, c := range map[string]struct {
		variant
		want string
	}{
		"failed rows stay due": {marksOnlyFirstTry, "NEVER ENDS … event m2 was still published again and again after 3s … whatever its status was"},
		"marks late":           {marksLate, "pass"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expect(t, c.want, onNATS(t, outbox{variant: c.variant}), scenarios.RecoversWithin(3*time.Second), testharness.OnlyScenes("refused a publish"))
		})
	}
}

func TestEndlessRepeatWithoutFaultBlamesNone(t *testing.T) {
	testlevel.Long(t, "it waits for the recovery time")
	t.Parallel()
	r := testharness.Explore(t, onNATS(t, outbox{variant: sendsAgainLater}), scenarios.RecoversWithin(3*time.Second), scenarios.Only(scenarios.Handwritten))
	testharness.WantOutcome(t, "NEVER ENDS", r, nil)
	testharness.WantRows(t, &r, "nothing goes wrong: NEVER ENDS")
}

func TestEventAfterOutageHasToArrive(t *testing.T) {
	testlevel.Long(t, "it waits for an outage of ten seconds")
	t.Parallel()
	options := []scenarios.Option{scenarios.RecoversWithin(2 * time.Second), testharness.OnlyScenes("refused all publishes")}
	t.Run("without an order", func(t *testing.T) {
		t.Parallel()
		expect(t, "MISSING … event m4 was committed, but not published … m2 of the same key is a dead letter", onNATS(t, outbox{variant: waitsForDead}), options...)
	})
	t.Run("other keys wait, too", func(t *testing.T) {
		t.Parallel()
		expect(t, "MISSING … event m5 was committed", onNATS(t, outbox{variant: stopsAtDead}), append(options, scenarios.InOrder())...)
	})
	t.Run("given up unsent", func(t *testing.T) {
		t.Parallel()
		expect(t, "MISSING … event m5 was committed", onNATS(t, outbox{variant: buriesAfterDead}), options...)
	})
	t.Run("given up with its key", func(t *testing.T) {
		t.Parallel()
		expect(t, "pass", onNATS(t, outbox{variant: buriesItsKey}), options...)
	})
	t.Run("in order", func(t *testing.T) {
		t.Parallel()
		r := testharness.Explore(t, onNATS(t, outbox{variant: waitsForDead}), scenarios.InOrder(), scenarios.RecoversWithin(2*time.Second), scenarios.Only(scenarios.Handwritten))
		testharness.WantOutcome(t, "pass", r, nil)
		testharness.WantRemark(t, &r, "the broker fails", "wait behind its dead letter")
	})
}

func TestRepeatsOfSlowBatchCountInRowOfLease(t *testing.T) {
	testlevel.Long(t, "it waits for ten slow publishes")
	t.Parallel()
	for variant, want := range map[variant]string{takesNoLock: "at least once", skipLocked: "not tried"} {
		r := testharness.Explore(t, onKafka(t, outbox{variant: variant}), testharness.OnlyScenes("two relays was slow|each publish was slow"))
		testharness.WantOutcome(t, "pass", r, nil)
		testharness.WantRows(t, &r, "a worker outlasts its lease: "+want)
	}
}
