package plan

import (
	"fmt"
	"strings"
	"testing"
)

func TestUnusualValuesPrintAndParse(t *testing.T) {
	var steps []string
	for _, amount := range EdgeAmounts() {
		if amount != 0 {
			steps = append(steps, fmt.Sprintf("w1 commit-effect k1 amount=%d", amount))
		}
	}
	for _, reason := range Reasons()[1:] {
		steps = append(steps, "w1 bury k1 reason="+string(reason))
	}
	text := fmt.Sprintf("%s\nworker w1 zone=0\nkey k1 \"orders\" \"m1\"\n%s\nend %d\n", Header, strings.Join(steps, "\n"), len(steps))
	if p, err := Parse(text); err != nil || p.Print() != text {
		t.Errorf("%v: the plan prints as\n%s\nwant\n%s", err, p.Print(), text)
	}
}

// Plans without these fields are older than the fields, and run as before.
func TestMissingReasonIsTheUsualOne(t *testing.T) {
	p, err := Parse(Header + "; worker w1 zone=0; key k1 \"orders\" \"m1\"; w1 commit-effect k1 amount=7; w1 release k1; end 2")
	if err != nil {
		t.Fatal(err)
	}
	if reason := p.Steps[1].Reason.Text("reason 2"); reason != "reason 2" {
		t.Errorf("reason %q, want the usual one", reason)
	}
}

func TestNoncesDifferButLookAlike(t *testing.T) {
	seen := map[int]bool{}
	for n := 1; n <= 200; n++ {
		seen[NonceAt(n)] = true
	}
	if len(seen) != 200 {
		t.Errorf("%d different nonces of 200", len(seen))
	}
	if first, second := fmt.Sprint(NonceAt(1)), fmt.Sprint(NonceAt(2)); !strings.HasPrefix(second, first) {
		t.Errorf("nonce %s does not begin with %s", second, first)
	}
}
