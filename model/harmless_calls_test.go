package model_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

// historyWith returns a history of a store by key that accepts both risks. Each call is "worker call -> answer".
func historyWith(t *testing.T, harmless string, calls []string) *model.History {
	t.Helper()
	text := "effectonce history 1\nstore \"s\"\nscenario \"stepped\"\nseed 1\nepoch 2026-01-01T00:00:00Z\n" +
		"contract no-record=yes accepts-missing=yes releases-by-key=yes releases-at-once=yes no-count=yes\n" +
		"accept LateWorker reason=\"rare\"\naccept ReleaseAfterComplete reason=\"rare\"\n" +
		harmless + "capabilities release\nfault 1 \"reply-lost\" worker=3 from=1 to=2\n"
	for i, call := range calls {
		worker, call, _ := strings.Cut(call, " ")
		text += fmt.Sprintf("op %d %s/%s %s\n", i+1, worker, worker[1:], strings.Replace(call, " m ", ` "c" "m" `, 1))
	}
	h, err := model.Parse(text + fmt.Sprintf("end %d\n", len(calls)))
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func TestHarmlessCallLosesItsExcuse(t *testing.T) {
	const (
		whenLate     = "harmless complete finds=expired late-by=30s\nharmless complete finds=successor\n"
		whenAbsent   = "harmless complete finds=nothing\n"
		writesOnce   = "harmless begin finds=expired\n"
		sparesDone   = "harmless release finds=done\n"
		claim        = "w1 begin m now=0s lease=30s call=1 return=2 -> ok claimed"
		grantedAgain = "w3 begin m now=1h lease=30s call=11 return=12 -> ok claimed"
	)
	lateBy := func(now string, before ...string) []string {
		calls := append([]string{claim}, before...)
		return append(calls, "w1 complete m now="+now+" call=7 return=8 -> ok", grantedAgain)
	}
	takeover := lateBy("31s", "w2 begin m now=31s lease=30s call=3 return=10 -> ok claimed")
	release := []string{
		claim, "w1 complete m now=1s call=3 return=4 -> ok",
		`w1 release m claim=#1 now=1s visible-at=1s reason="" call=5 return=6 -> ok`, grantedAgain,
	}
	for name, c := range map[string]struct {
		harmless string
		calls    []string
		want     checker.Verdict
	}{
		"an old history":                     {"", takeover, checker.Pass},
		"a takeover overwrites DONE":         {whenLate + whenAbsent, takeover, checker.Violated},
		"a takeover in one write does":       {whenLate + writesOnce, takeover, checker.Violated},
		"a takeover may delete and insert":   {whenLate, takeover, checker.Pass},
		"the store drops it for a successor": {"harmless complete finds=expired late-by=30s\n" + whenAbsent, takeover, checker.Pass},
		"a late DONE vanishes":               {whenLate, lateBy("40s"), checker.Violated},
		"the claim may be gone by then":      {whenLate, lateBy("5m"), checker.Pass},
		"that would not matter":              {whenLate + whenAbsent, lateBy("5m"), checker.Violated},
		"a Prune may have removed the claim": {whenLate, lateBy("40s", "w2 prune before=35s call=3 return=4 -> ok count=0"), checker.Pass},
		"a broken call came between": {
			whenLate + whenAbsent, lateBy("40s", "w3 begin m now=35s lease=30s call=3 return=4 closed=5 -> unknown refusal=failed fault=1"), checker.Pass,
		},
		"a release removes DONE":       {"", release, checker.Pass},
		"but it spares DONE otherwise": {sparesDone, release, checker.Violated},
	} {
		h := historyWith(t, c.harmless, c.calls)
		if r := checker.Check(h); r.Verdict != c.want {
			t.Errorf("%s: want %s, got %s", name, c.want, r.Explain())
		}
		if !strings.Contains(h.Print(), c.harmless) {
			t.Errorf("%s: the printed history lacks its harmless calls:\n%s", name, h.Print())
		}
	}
}

func TestUnknownHarmlessCallIsRefused(t *testing.T) {
	text := historyWith(t, "harmless release finds=done\n", nil).Print()
	for _, wrong := range []string{"release finds=gone", "unlock finds=done", "release", "release finds=done late-by=-1s"} {
		if _, err := model.Parse(strings.Replace(text, "release finds=done", wrong, 1)); err == nil {
			t.Errorf("%q was read", wrong)
		}
	}
}
