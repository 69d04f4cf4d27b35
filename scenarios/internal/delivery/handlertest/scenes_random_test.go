package handlertest

import (
	"context"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Draw hides a panic, because rapid then draws again.
func TestDrawingNeverPanics(t *testing.T) {
	restart := func(context.Context) error { return nil }
	s := subject{h: &adapters.Harness{Upstream: "127.0.0.1:1", Server: adapters.Server{Kill: restart, Restart: restart}}, c: &config.Config{Lease: time.Second}}.newSuite()
	rapid.Check(t, func(t *rapid.T) {
		if _, err := plan.Parse(s.drawPlan(t, rapid.Bool().Draw(t, "crashes the server")).Print()); err != nil {
			t.Fatal(err)
		}
	})
}

func TestDrawnPlansRepeatAndReachEachFault(t *testing.T) {
	s := subject{h: &adapters.Harness{Upstream: "127.0.0.1:1"}, c: &config.Config{Seed: 7, Lease: time.Second}}.newSuite()
	s.clean.requests = make([]request, 4)
	distinct, drawn := map[string]bool{}, map[plan.Fault]bool{}
	for number := range 500 {
		p := s.Draw(number).Plan
		text := p.Print()
		if parsed, err := plan.Parse(text); err != nil || parsed.Print() != s.Draw(number).Plan.Print() {
			t.Fatalf("number %d: %v\n%s", number, err, text)
		}
		distinct[text] = true
		for _, step := range p.Steps {
			drawn[step.Fault] = true
		}
	}
	if len(distinct) < 475 {
		t.Errorf("500 numbers draw only %d plans", len(distinct))
	}
	for _, f := range append(instance.RequestFaults(), plan.NetworkFaults()...) {
		if !drawn[f] {
			t.Errorf("no plan has the fault %s", f)
		}
	}
}
