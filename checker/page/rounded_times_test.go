package page

import (
	"testing"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

func TestOnlyServerTimesAreRounded(t *testing.T) {
	const exact = "2m1.952788694s…2m2.053990054s or 171.316µs or later"
	for clock, want := range map[model.Clock]string{
		model.ServerClock: "2m1.953s…2m2.054s or 0s or later",
		model.CallerClock: exact,
	} {
		h := &history.History{Contract: model.Contract{Clock: clock}}
		if got := shownSpan(h, exact); got != want {
			t.Errorf("%v: got %q, want %q", clock, got, want)
		}
	}
}
