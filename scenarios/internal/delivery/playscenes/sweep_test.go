package playscenes

import (
	"slices"
	"testing"

	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

func TestSweepHasEachFaultWhereItCanHappen(t *testing.T) {
	sweep := Sweep{
		Steps: "w1 deliver k1 {fault}",
		New:   func(title, steps string, _ plan.Fault) Scene { return Scene{Title: title + ": " + steps} },
		Table: []Row{
			{Fault: plan.ServerError, Title: "{stop} failed"},
			{Fault: plan.Crash, Title: "crash at {stop}", At: AfterFirst, Then: "; w2 deliver k1"},
			{Fault: plan.Outage, Skip: true},
		},
	}
	ofBatch := []instance.ServerError{{Fault: plan.ServerError}, {Fault: plan.Conflict}, {Fault: plan.ServerError, Statement: 2, Name: "UPDATE"}}
	stops := []Stop{{Name: "BEGIN", Words: "request=1", Number: 1}, {Name: "%s {stop}", Words: "request=2", Number: 2, Errors: ofBatch}}
	var got []string
	for _, one := range sweep.Over(stops) {
		got = append(got, one.Title)
	}
	want := []string{
		"%s {stop} failed: w1 deliver k1 fault=server-error request=2",
		"%s {stop} at its statement 2 (UPDATE) failed: w1 deliver k1 fault=server-error request=2 statement=2",
		"crash at %s {stop}: w1 deliver k1 fault=crash request=2; w2 deliver k1",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}
