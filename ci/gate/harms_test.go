package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios"
)

// brokenPromises returns the invariants for which the rule -promised calls a report violated.
func brokenPromises(r checker.Report) string {
	var names []string
	for _, invariant := range model.Invariants() {
		p := policy{promised: []string{string(invariant.ID)}}
		for _, w := range r.Waivers {
			p.allowed = append(p.allowed, string(w.Invariant))
		}
		if p.row(input{report: r}).outcome == violated {
			names = append(names, string(invariant.ID))
		}
	}
	return strings.Join(names, " ")
}

func TestRiskOfHandlerBreaksPromise(t *testing.T) {
	for risk, want := range map[model.Risk]string{
		model.LateWorker:                               "AtMostOneEffect",
		model.CrashRepeatsEffect:                       "AtMostOneEffect",
		model.QueueLosesJob("jobs"):                    "NoLostEffect",
		model.Doubled.After(model.StoreError):          "AtMostOneEffect",
		model.Lost.After(model.FailedWork, model.Race): "NoLostEffect",
		model.Stuck.After(model.Shutdown):              "EveryMessageEnds",
	} {
		if got := brokenPromises(accepting(risk)); got != want {
			t.Errorf("%s breaks %q, want %q", risk, got, want)
		}
	}
}

func TestContractOfStoreBreaksPromise(t *testing.T) {
	risk := func(r model.Risk) model.Contract { return model.Contract{Accepted: []model.Acceptance{{Risk: r}}} }
	waiver := func(id model.InvariantID) model.Contract {
		return model.Contract{Waivers: []model.Waiver{{Invariant: id}}}
	}
	const (
		ofLostDone = "DoneStaysDone RememberedInWindow AtMostOneEffect"
		ofCrash    = "ExclusiveClaim NoEarlySteal DoneStaysDone StaleClaimRefused RememberedInWindow SurvivesRestart AtMostOneEffect NoLostEffect BalanceKept"
	)
	for _, c := range []struct {
		contract model.Contract
		want     string
	}{
		{model.Contract{NoAttempts: true, ReleasesByKey: true, ExpiresLate: true}, ""},
		{risk(model.LateWorker), "ExclusiveClaim DoneStaysDone StaleClaimRefused RememberedInWindow AtMostOneEffect"},
		{risk(model.SilentLateComplete), "AtMostOneEffect"},
		{risk(model.ReleaseAfterComplete), ofLostDone},
		{risk(model.CrashBlocksMessage), "NoLostEffect EveryMessageEnds"},
		{risk(model.Doubled.After(model.StoreError)), "ExclusiveClaim DoneStaysDone AtMostOneEffect"},
		{model.Contract{CompletesByKey: "one worker"}, "StaleClaimRefused"},
		{model.Contract{LosesOnCrash: true}, ofCrash},
		{model.Contract{Cap: 1000}, "ExclusiveClaim NoEarlySteal " + ofLostDone},
		{model.Contract{WindowFromClaim: true}, "ExclusiveClaim NoEarlySteal PruneOnlyOldDone RememberedInWindow"},
		{model.Contract{PurgesFailed: true}, "PruneOnlyOldDone"},
		{waiver(model.SurvivesRestart), ofCrash},
		{waiver(model.RememberedInWindow), ofLostDone},
		{waiver(model.DoneStaysDone), ofLostDone},
		{waiver(model.PruneOnlyOldDone), "ExclusiveClaim NoEarlySteal " + ofLostDone},
		{waiver(model.NoEarlySteal), "ExclusiveClaim"},
		{waiver(model.ExclusiveClaim), "NoEarlySteal"},
		{waiver(model.TakeoverAfterExpiry), "EveryMessageEnds"},
		{waiver(model.EveryCallReturns), "EveryMessageEnds"},
		{waiver(model.AttemptsCountClaims), ""},
	} {
		r := passed("shop")
		r.Facts = history.FactsOf(c.contract)
		for _, a := range c.contract.Accepted {
			r.Accepted = append(r.Accepted, checker.AcceptedRisk{Acceptance: a})
		}
		for _, w := range c.contract.Waivers {
			r.Waivers = append(r.Waivers, checker.Waiver{Invariant: w.Invariant})
		}
		if got := brokenPromises(r); got != c.want {
			t.Errorf("%v %v %v breaks %q, want %q", r.Facts, c.contract.Accepted, r.Waivers, got, c.want)
		}
	}
}

func TestEachNamedRiskBreaksSomePromise(t *testing.T) {
	for _, risk := range model.Risks() {
		if brokenPromises(accepting(risk)) == "" {
			t.Errorf("the gate knows no harm of %s", risk)
		}
	}
}

// A crash that loses a record makes the work run again. It loses an effect only if the store has committed that.
func TestLostRecordIsNoLostEffect(t *testing.T) {
	r := ordinaryStore()
	r.Facts = history.FactsOf(model.Contract{LosesOnCrash: true})
	if got := brokenPromises(r); strings.Contains(got, "NoLostEffect") || !strings.Contains(got, "DoneStaysDone") {
		t.Errorf("a store that commits no effect breaks %q", got)
	}
}

func TestCountedHarmBreaksPromise(t *testing.T) {
	for name, c := range map[string]struct {
		counts checker.Counts
		table  checker.Table
		want   string
	}{
		"repeats":          {counts: checker.Counts{Unavoidable: 3, LateRepeated: 2}, want: "AtMostOneEffect"},
		"after the window": {counts: checker.Counts{Unavoidable: 3, LateRepeated: 3}},
		"skipped messages": {counts: checker.Counts{Dropped: 1}, want: "NoLostEffect"},
		"a row with harm":  {table: checker.Table{{When: "a worker crashes", Result: "STUCK"}}, want: "EveryMessageEnds"},
		"a partial row":    {table: checker.Table{{When: "a worker crashes", Result: checker.RowPartial}}},
	} {
		r := handled("TestOrders", "loop")
		r.Counts.Add(c.counts)
		r.Table = c.table
		r.Effects.None = 5 // dead letters
		if got := brokenPromises(r); got != c.want {
			t.Errorf("%s: breaks %q, want %q", name, got, c.want)
		}
	}
}

func TestRelayMayRepeat(t *testing.T) {
	r := handled("TestRelay", "relay")
	r.Counts.Unavoidable = 40
	r.Facts = []string{checker.RepeatsAccepted}
	wantGate(t, "-promised AtMostOneEffect,NoLostEffect "+writeReports(t, r), pass, "`-promised AtMostOneEffect` cannot apply, because a relay is exempt")
}

func TestPromisesOfRealReports(t *testing.T) {
	t.Chdir(storedRuns)
	for _, c := range []struct{ run, kept, broken, says string }{
		{"af1a86c7/repeats", "NoLostEffect", "AtMostOneEffect", "states AtLeastOnce"},
		{"d9c26a98/middleware", "NoLostEffect", "AtMostOneEffect", "has counted repeated effects (164)"},
		{"357ec4e1/repeat", "NoLostEffect", "AtMostOneEffect", "accepts the risk CrashRepeatsEffect"},
		{"fdc246f7/claims", "NoLostEffect,ExclusiveClaim", "AtMostOneEffect", "accepts the risk LateWorker"},
		{"fdc246f7/queue", "AtMostOneEffect", "NoLostEffect", "accepts the risk QueueLosesJob"},
		{"fdc246f7/accepted", "TakeoverAfterExpiry", "DoneStaysDone", "accepts the risk ReleaseAfterComplete"},
		{"af1a86c7/open", "StaleClaimRefused", "ExclusiveClaim", "accepts the risk DoubledAfterStoreError"},
	} {
		wantGate(t, "-promised "+c.kept+" "+c.run, pass)
		wantGate(t, "-promised "+c.broken+" "+c.run, violated, c.says, "-promised requires "+c.broken)
	}
}

func TestRepeatsOfRightStoreKeepPromise(t *testing.T) {
	dir := t.TempDir()
	explore(t, dir, "", 200, []scenarios.Tier{scenarios.Handwritten, scenarios.Chaos})
	r := onlyReport(t, dir)
	repeatsOutside := slices.ContainsFunc(r.Matrix, func(c checker.MatrixCell) bool { return c.Repeated > 0 })
	if !repeatsOutside || r.Counts.LateRepeated == 0 {
		t.Fatalf("want repeats without a guarantee, and after the window: %+v\n%s", r.Counts, r.Matrix)
	}
	wantGate(t, "-promised AtMostOneEffect,NoLostEffect "+dir, pass)
}
