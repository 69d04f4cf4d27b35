package plan

import (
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
