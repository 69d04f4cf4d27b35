package plan

import (
	"fmt"
	"strings"
	"testing"
)

func TestEndlessPlanIsRefused(t *testing.T) {
	for _, lineEnd := range []string{"\n", "; "} {
		_, err := Parse(Header + lineEnd + strings.Repeat("clock by=31s"+lineEnd, maxLines) + "end 1000000")
		if err == nil || !strings.Contains(err.Error(), "at most 1000000 are possible") {
			t.Errorf("lines that end with %q: %v", lineEnd, err)
		}
	}
}

func TestPlanThatTakesTooLongIsRefused(t *testing.T) {
	for _, tier := range []Tier{Stepped, Handler} {
		for steps, isRefused := range map[int]bool{tier.maxSteps(): false, tier.maxSteps() + 1: true} {
			_, err := Parse(fmt.Sprintf("%s; tier %s; worker w1 zone=0; %send %d", Header, tier, strings.Repeat("clock by=1s; ", steps), steps))
			if (err != nil) != isRefused {
				t.Errorf("%d steps of the tier %s: %v", steps, tier, err)
			}
		}
	}
}
