package plan

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/model"
)

func TestOnlyKeysRenumbersTheRest(t *testing.T) {
	p := &Plan{
		Tier: Chaos, Zones: []int{0}, Keys: []model.Key{{Consumer: "c", ID: "a"}, {Consumer: "c", ID: "b"}, {Consumer: "c", ID: "d"}},
		Steps: []Step{{Verb: DeliveryFaultStep, Key: 1}, {Verb: DeliveryFaultStep, Key: 3}},
		Chaos: &ChaosSettings{EffectModes: []EffectMode{Committed, InInbox, ByConsumer}},
	}
	q := OnlyKeys(p, func(k int) bool { return k == 3 })
	if len(q.Keys) != 1 || q.Keys[0].ID != "d" || len(q.Steps) != 1 || q.Steps[0].Key != 1 || len(q.Chaos.EffectModes) != 1 || q.Chaos.EffectModes[0] != ByConsumer {
		t.Errorf("got %+v %+v", q, q.Chaos)
	}
	if len(p.Chaos.EffectModes) != 3 {
		t.Error("the original plan changed")
	}
}

func TestLongKeysGetShorterAndStayDistinct(t *testing.T) {
	long := strings.Repeat("x", 950)
	p := &Plan{Zones: []int{0}, Keys: []model.Key{{Consumer: "c", ID: long + "a"}, {Consumer: "c", ID: long + "b"}}}
	q := WithShorterKeys(p, 900, 40)
	if q == nil || len(q.Keys[0].ID) != 51 || q.Keys[0] == q.Keys[1] {
		t.Fatalf("got %+v", q)
	}
	if again := WithShorterKeys(q, 900, 40); again != nil {
		t.Errorf("short keys changed: %+v", again.Keys)
	}
}

func TestPlanThatBreaksServer(t *testing.T) {
	for step, breaks := range map[string]bool{
		"server-crash": true,
		"environment-fault fault=server-paused round=1 rounds=2": true,
		"environment-fault fault=prune-runs round=1 rounds=2":    false,
		"clock by=1s": false,
	} {
		p := &Plan{Tier: Chaos}
		if err := p.ParseStep(step); err != nil || p.BreaksServer() != breaks {
			t.Errorf("%s: %v, %v, want %v", step, p.BreaksServer(), err, breaks)
		}
	}
}
