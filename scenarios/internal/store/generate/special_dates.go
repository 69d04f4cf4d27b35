package generate

import (
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// specialDates are instants that clocks, calendars and database columns often get wrong. The plans' usual start,
// plan.Epoch, is one too: it lies an hour before Europe sets its clocks forward.
func specialDates() []time.Time {
	return []time.Time{
		time.Date(2031, time.October, 26, 1, 0, 0, 0, time.UTC),  // Europe sets its clocks back
		time.Date(2031, time.November, 2, 6, 0, 0, 0, time.UTC),  // North America sets its clocks back
		time.Date(2032, time.January, 1, 0, 0, 0, 0, time.UTC),   // a new year
		time.Date(2032, time.February, 29, 0, 0, 0, 0, time.UTC), // a leap day
		time.Date(2038, time.January, 19, 3, 14, 8, 0, time.UTC), // 32 bits of seconds have overflowed
	}
}

// startAtSpecialDate begins one plan in eight at a special date, or shortly before.
func (d *planDrawer) startAtSpecialDate() {
	if d.Contract.Clock != model.CallerClock || !d.oneIn(8) {
		return
	}
	date := specialDates()[d.intn(len(specialDates()))]
	before := [...]time.Duration{0, 10 * time.Second, 30 * time.Minute, 12 * time.Hour}[d.intn(4)]
	d.advance(date.Add(-before).Sub(plan.Epoch))
}
