package main

import (
	"fmt"
	"strings"
	"testing"
)

// takeover is a history in which a second worker gets a message whose lease lasts 30 s. Each argument has the times of one call.
func takeover(first, second string) string {
	return fmt.Sprintf(`effectonce history 1
store "orders"
scenario ""
seed 0
epoch 2026-01-01T00:00:00Z
contract clock=server no-attempts=yes no-times=yes
capabilities
op 1 w1/1 begin "billing" "m1" now=0s lease=30s call=1 return=2 %s -> ok claimed state="PROCESSING"
op 2 w2/2 begin "billing" "m1" now=0s lease=30s call=3 return=4 %s -> ok claimed state="PROCESSING"
end 2
`, first, second)
}

func TestServerClockNeedsTimesOfCalls(t *testing.T) {
	const atStart = "called-at=0s returned-at=1ms"
	for name, c := range map[string]struct {
		history string
		code    int
		hasGap  bool
	}{
		"after the lease":  {history: takeover(atStart, "called-at=40s returned-at=41s")},
		"within the lease": {history: takeover(atStart, "called-at=10s returned-at=11s"), code: 1},
		"without times":    {history: takeover("", ""), hasGap: true},
		"without an end":   {history: takeover(atStart, "called-at=10s"), hasGap: true},
	} {
		code, stdout, stderr := judgeText(t, c.history)
		if code != c.code || strings.Contains(stdout, "not checked: when a lease") != c.hasGap {
			t.Errorf("%s: exit code %d: %s%s", name, code, stdout, stderr)
		}
	}
}
