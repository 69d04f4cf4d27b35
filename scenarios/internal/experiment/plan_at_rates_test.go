package experiment

import (
	"testing"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

func TestSameSeedDrawsSameExperimentPlan(t *testing.T) {
	s := target.Profile{Contract: model.Contract{}.WithDefaults(), CommitsEffects: true}
	draw := func(m rowSettings, seed uint64) string {
		p, err := planAtRates(s, m, seed, 0, 100)
		if err != nil {
			t.Fatal(err)
		}
		return p.Print()
	}
	seen := map[string]string{}
	for _, m := range allRows(s) {
		text := draw(m, 7)
		if draw(m, 7) != text {
			t.Errorf("%+v: the same seed draws another plan", m)
		}
		if draw(m, 8) == text {
			t.Errorf("%+v: another seed draws the same plan", m)
		}
		if _, err := plan.Parse(text); err != nil {
			t.Errorf("%+v: %v", m, err)
		}
		if other := seen[text]; other != "" {
			t.Errorf("%q and %q at %v have the same plan", other, m.semantics, m.ackLoss)
		}
		seen[text] = m.semantics
	}
	if m := allRows(s)[2]; m.mode != plan.Committed {
		t.Errorf("the idempotent row has the effect mode %q", m.mode)
	}
}

func TestExperimentUsesAcceptedKeys(t *testing.T) {
	onlyDigits := func(_, id string) error {
		for _, r := range id {
			if r < '0' || r > '9' {
				return model.ErrRefused
			}
		}
		return nil
	}
	s := target.Profile{Contract: model.Contract{AcceptsKey: onlyDigits}.WithDefaults()}
	p, err := planAtRates(s, allRows(s)[0], 1, 0, 20)
	if err != nil {
		t.Fatal(err)
	}
	if last := p.Keys[19]; onlyDigits(last.Consumer, last.ID) != nil {
		t.Errorf("the store refuses %v", last)
	}
}
