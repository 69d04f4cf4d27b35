package deliveries_test

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model"
)

func TestCellCoversOnlyTimeoutThatResemblesIt(t *testing.T) {
	const (
		deadline = `1 times-out; 1 context-ended; `
		cancel   = `1 context-ended; `
		slow     = `1 stands-before-effect; 1 time-passes "1ms"; `
		goesOn   = `1 continues; `
		isFinal  = `1 statement "SET k ? → OK"; 1 error; `
		unsaved  = `1 effect; 1 acknowledged; `
		saved    = `1 effect; 1 statement "SET k ? → OK"; 1 acknowledged; `
	)
	doubled, lost := model.Doubled.After, model.Lost.After
	for name, c := range map[string]struct {
		events string
		cell   model.Risk
		want   checker.Verdict
	}{
		"a deadline fails the work":              {marks + deadline + isFinal + secondSkips, lost(model.FailedWork), checker.Pass},
		"a cancel does not":                      {marks + cancel + isFinal + secondSkips, lost(model.FailedWork), checker.Violated},
		"a deadline fails the store":             {`1 delivered; ` + deadline + unsaved + secondWorks, doubled(model.StoreError), checker.Pass},
		"a deadline is no crash":                 {marks + deadline + isFinal + secondSkips, lost(model.CrashedWorker), checker.Violated},
		"slow work times out":                    {marks + slow + goesOn + isFinal + secondSkips, lost(model.FailedWork), checker.Pass},
		"slow work stops the save":               {marks + slow + goesOn + unsaved + secondWorks, doubled(model.Shutdown), checker.Pass},
		"a duplicate is refused meanwhile":       {marks + slow + `3 delivered; 3 error; ` + goesOn + unsaved + secondWorks, doubled(model.Shutdown), checker.Pass},
		"slow work is saved in vain":             {marks + slow + goesOn + saved + secondWorks, doubled(model.Shutdown), checker.Violated},
		"quick work is not saved":                {marks + unsaved + secondWorks, doubled(model.Shutdown), checker.Violated},
		"a duplicate is tired of waiting":        {marks + slow + secondWorks + goesOn + unsaved, doubled(model.Shutdown), checker.Violated},
		"slow work that succeeds has not failed": {marks + slow + goesOn + unsaved + secondWorks, doubled(model.FailedWork), checker.Violated},
	} {
		without := judge.Deliveries(logOfLines(t, strings.Split(strings.TrimSuffix(c.events, "; "), "; ")))
		with := judge.Deliveries(logOfLines(t, strings.Split(c.events+`2 risk-accepted "`+string(c.cell)+`"`, "; ")))
		if without.Verdict != checker.Violated || with.Verdict != c.want {
			t.Errorf("%s: %s without the cell, and %s with it; want %s", name, without.Verdict, with.Verdict, c.want)
		}
	}
}
