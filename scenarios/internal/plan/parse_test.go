package plan_test

import (
	"os"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

const cleanPlan = `effectonce plan 1
worker w1 zone=0
key k1 "a; #b" "M\u00fcller"
w1 begin k1 lease=1m10s fault=reply-lost request=1
end 1
`

func TestOtherSpellingsGiveTheSamePlan(t *testing.T) {
	for _, edit := range [][2]string{
		{"\n", "\r\n"}, {"\n", " \n\n\t"}, {"\n", " # why; not\n"}, {"\n", " ;  "}, {"end 1\n", "end 1"}, {"1m10s", "70s"}, {`\u00fc`, "ü"},
		{"fault=reply-lost request=1", "request=1\tfault=reply-lost held=0"}, {"worker", "tier stepped\nworker"},
	} {
		if p, err := plan.Parse(strings.ReplaceAll(cleanPlan, edit[0], edit[1])); err != nil || p.Print() != cleanPlan {
			t.Errorf("%q: got %+v, %v", edit, p, err)
		}
	}
}

func TestSavedPlansAreRead(t *testing.T) {
	const kept = `tier handler; worker w1 zone=0; worker w2 zone=0; key k1 "handler" "m1"; w1 deliver k1 fault=effect-request-lost point=before-effect`
	for name, want := range map[string]string{
		"kept-bom.txt":               kept,
		"kept-trailing-spaces.txt":   kept,
		"plan-285c3f7-backslash.txt": `worker w1 zone=0; key k1 "a\x5c" "b"; w1 begin k1 lease=30s`,
	} {
		text, err := os.ReadFile("testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		if p, err := plan.Parse(string(text)); err != nil || p.OneLine() != plan.Header+"; "+want+"; end 1" {
			t.Errorf("%s: got %+v, %v", name, p, err)
		}
	}
}

func TestAmbiguousPlanIsRefusedWithItsLine(t *testing.T) {
	for _, edit := range [][3]string{
		{"worker w1", "\n# note\nworker w2", "line 4: want the worker w1"},
		{"key k1", "key k2", "line 3: want the key k1"},
		{`ller"`, `ller" "more"`, "line 3"},
		{`\u00fc`, "\xfc", "line 3: want a consumer and a message id: a quoted string is not UTF-8"},
		{"request=1", "request=1 request=2", "line 4: request is given twice"},
		{"request=1", "fault=unseen", "line 4: fault is given twice"},
		{"request=1", "commands=9999999999", "line 4: a number"},
		{"worker", "tier loop\ntier handler\nworker", "line 3"},
		{"end 1\n", "", "line 4: the plan is cut short"},
		{"end 1\n", "end 1\nend 1", "line 6: text after the end"},
	} {
		if _, err := plan.Parse(strings.Replace(cleanPlan, edit[0], edit[1], 1)); err == nil || !strings.Contains(err.Error(), edit[2]) {
			t.Errorf("%q: got %v", edit, err)
		}
	}
}
