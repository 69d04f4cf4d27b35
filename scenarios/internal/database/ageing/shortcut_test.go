package ageing

import "testing"

func TestSecondAgeingHidesNoMissedColumn(t *testing.T) {
	var s Shortcut
	ends := Column{Table: "coupons", Name: "ends"}
	if s.Reads(ends) {
		t.Fatal("no statement reads the column yet")
	}
	s.Add("SELECT code FROM coupons WHERE ends > now()")
	if !s.Reads(ends) {
		t.Error("the second ageing skips the column, too")
	}
	if !s.Missed() {
		t.Error("the first ageing has skipped a column that the schedule reads, and the schedule does not run again")
	}
	if s.Missed() {
		t.Error("the same column is missed twice")
	}
}
