package processtest_test

import (
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

func TestSecondProcessThatStillLoadsIsAwaited(t *testing.T) {
	testlevel.Long(t, "it starts and kills real processes many times")
	t.Parallel()
	const scene = "two workers received the message at once"
	for bug, want := range map[string]string{"BUG=1": "DOUBLED: When " + scene, "BUG=": "pass … nothing went wrong; " + scene} {
		r, err := testharness.Run(t, webhook(t, self("loads late", bug)), testharness.OnlyScenes(scene))
		testharness.WantOutcome(t, want, r, err)
	}
}
