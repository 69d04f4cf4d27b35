package advise

import "testing"

func TestEachKindHasExplanation(t *testing.T) {
	for kind, explain := range explanations() {
		if explain == nil {
			t.Errorf("the kind %d of package deliveries has no explanation", kind)
		}
	}
}
