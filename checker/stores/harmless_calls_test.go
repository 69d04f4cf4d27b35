package stores_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model/history"
)

// historyWith returns a history of a store by key that accepts both risks. Each call is "worker call -> answer".
func historyWith(t *testing.T, harmless string, calls []string) *history.History {
	t.Helper()
	text := "effectonce history 1\nstore \"s\"\nscenario \"stepped\"\nseed 1\nepoch 2026-01-01T00:00:00Z\n" +
		"contract no-record=yes accepts-missing=yes releases-by-key=yes releases-at-once=yes no-count=yes\n" +
		"accept LateWorker reason=\"rare\"\naccept ReleaseAfterComplete reason=\"rare\"\n" +
		harmless + "capabilities release\nfault 1 \"reply-lost\" worker=3 from=1 to=2\n"
	for i, call := range calls {
		worker, call, _ := strings.Cut(call, " ")
		text += fmt.Sprintf("op %d %s/%s %s\n", i+1, worker, worker[1:], strings.Replace(call, " m ", ` "c" "m" `, 1))
	}
	h, err := history.Parse(text + fmt.Sprintf("end %d\n", len(calls)))
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func TestHarmlessCallLosesItsExcuse(t *testing.T) {
	const (
		whenLate     = "harmless complete finds=expired\nharmless complete finds=successor\n"
		whenAbsent   = "harmless complete finds=nothing\n"
		sparesDone   = "harmless release finds=done\n"
		claim        = "w1 begin m now=0s lease=30s call=1 return=2 -> ok claimed"
		grantedAgain = "w3 begin m now=1h lease=30s call=11 return=12 -> ok claimed"
	)
	lateAfter := func(other, answer string) []string {
		return []string{claim, other, "w1 complete m now=31s call=7 return=8 -> " + answer, grantedAgain}
	}
	const overlappingTakeover = "w2 begin m now=31s lease=30s call=3 return=10 -> ok claimed"
	takeover, takeoverOnWire := lateAfter(overlappingTakeover, "ok"), lateAfter(overlappingTakeover, "ok found-record")
	afterFault := lateAfter("w3 begin m now=31s lease=30s call=3 return=4 closed=5 -> unknown refusal=failed fault=1", "ok")
	releaseBesideCompletion := []string{
		claim, "w2 begin m now=31s lease=30s call=3 return=4 -> ok claimed",
		`w1 release m claim=#1 now=31s visible-at=31s reason="" call=5 return=8 -> ok`,
		"w2 complete m now=31s call=6 return=7 -> ok", grantedAgain,
	}
	release := []string{
		claim, "w1 complete m now=1s call=3 return=4 -> ok",
		`w1 release m claim=#1 now=1s visible-at=1s reason="" call=5 return=6 -> ok`, grantedAgain,
	}
	for name, c := range map[string]struct {
		harmless string
		calls    []string
		want     checker.Verdict
	}{
		"an old history":                       {"", takeover, checker.Pass},
		"a takeover overwrites DONE":           {whenLate + whenAbsent, takeover, checker.Violated},
		"the expired claim may have been gone": {whenLate, takeover, checker.Pass},
		"but the server has found it":          {whenLate, takeoverOnWire, checker.Violated},
		"the store drops it for a successor":   {"harmless complete finds=expired\n" + whenAbsent, takeover, checker.Pass},
		"a broken call came between":           {whenLate + whenAbsent, afterFault, checker.Pass},
		"a release removes DONE":               {"", release, checker.Pass},
		"but it spares DONE otherwise":         {sparesDone, release, checker.Violated},
		"it may have checked before that DONE": {sparesDone, releaseBesideCompletion, checker.Pass},
	} {
		h := historyWith(t, c.harmless, c.calls)
		if r := stores.Check(h); r.Verdict != c.want {
			t.Errorf("%s: want %s, got %s", name, c.want, r.Explain())
		}
		if !strings.Contains(h.Print(), c.harmless) {
			t.Errorf("%s: the printed history lacks its harmless calls:\n%s", name, h.Print())
		}
	}
}

func TestUnknownHarmlessCallIsRefused(t *testing.T) {
	text := historyWith(t, "harmless release finds=done\n", nil).Print()
	for _, wrong := range []string{"release finds=gone", "unlock finds=done", "release"} {
		if _, err := history.Parse(strings.Replace(text, "release finds=done", wrong, 1)); err == nil {
			t.Errorf("%q was read", wrong)
		}
	}
}
