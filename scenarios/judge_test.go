package scenarios_test

import (
	"reflect"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

func TestJudgesAgreeOnRefusedKeys(t *testing.T) {
	const history = `effectonce history 1
store "s"
scenario ""
seed 0
epoch 2026-01-01T00:00:00Z
contract
capabilities
op 1 w1/1 lookup "orders" "m1" call=1 return=2 -> ok not-found
op 2 w1/1 begin "orders" "REFUSED" now=0s lease=30s call=3 return=4 -> not-applied refusal=refused
end 2
`
	for id, want := range map[string]checker.Verdict{`\x00`: checker.Pass, "m1": checker.Violated} {
		text := strings.Replace(history, "REFUSED", id, 1)
		r, err := scenarios.Judge([]byte(text), model.Contract{})
		if err != nil || r.Verdict != want || (len(r.Gaps) == 1) != (want == checker.Pass) {
			t.Errorf("%s: %s with the gaps %q, want %s: %v", id, r.Verdict, r.Gaps, want, err)
		}
		if ofCommand, _ := checker.JudgeText(text); !reflect.DeepEqual(r, ofCommand) {
			t.Errorf("%s: got %+v, but the command says %+v", id, r, ofCommand)
		}
	}
	holdsAll := model.Contract{AcceptsKey: func(string, string) error { return nil }}
	if r, err := scenarios.Judge([]byte(history), holdsAll); err != nil || r.Verdict != checker.Violated {
		t.Errorf("with a contract that accepts the key: %s, %v", r.Verdict, err)
	}
}
