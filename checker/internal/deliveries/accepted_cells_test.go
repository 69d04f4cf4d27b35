package deliveries_test

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model"
)

// Parts of logs for [logOfLines]. Each worker has one delivery.
const (
	failsOpen    = `1 delivered; 1 statement "SET k ? NX → error OOM"; 1 server-error "set"; 1 effect; 1 acknowledged; `
	marks        = `1 delivered; 1 statement "SET k ? NX → OK"; `
	secondWorks  = `2 delivered; 2 statement "SET k ? NX → OK"; 2 effect; 2 acknowledged; `
	secondSkips  = `2 delivered; 2 statement "SET k ? NX → nil"; 2 acknowledged; `
	thirdWorks   = `3 delivered; 3 statement "SET k ? NX → OK"; 3 effect; 3 acknowledged; `
	releasesMark = `1 effect-fails; 1 statement "DEL k → 1"; 1 error; `
)

func TestNarrowestCellIsOffered(t *testing.T) {
	doubled, lost := model.Doubled.After, model.Lost.After
	for name, c := range map[string]struct {
		events string
		want   model.Risk // empty: no cell excuses the log
	}{
		"fails open":                    {failsOpen + secondWorks, doubled(model.StoreError)},
		"stays open":                    {failsOpen + secondWorks + thirdWorks, ""},
		"repeat in one delivery":        {marks + `1 effect; 1 statement "SET k ? → error OOM"; 1 server-error "set"; 1 effect; 1 acknowledged; `, ""},
		"race alone":                    {marks + secondWorks + `1 effect; 1 acknowledged; `, ""},
		"crash before a race":           {marks + `1 worker-crashed; 2 delivered; ` + thirdWorks + `2 effect; 2 acknowledged; `, ""},
		"crash after the mark":          {marks + `1 worker-crashed; 1 request-lost; ` + secondSkips, lost(model.CrashedWorker)},
		"work fails in a race":          {marks + secondSkips + releasesMark, lost(model.FailedWork, model.Race)},
		"work fails":                    {marks + `1 effect-fails; 1 error; ` + secondSkips, lost(model.FailedWork)},
		"watched work fails":            {marks + `1 statement "INCR n → error OOM"; 1 server-error "incr"; 1 work-refused; 1 error; ` + secondSkips, lost(model.FailedWork)},
		"panic ends the worker":         {marks + `1 effect-panics; 1 error; ` + secondSkips, lost(model.CrashedWorker)},
		"panic is survived":             {marks + `1 effect-panics; 1 error; ` + secondSkips + `2 survives-panics; `, lost(model.FailedWork)},
		"reply to the mark lost":        {`1 delivered; 1 statement "SET k ? NX → no reply"; 1 reply-lost; 1 error; ` + secondSkips, lost(model.StoreError)},
		"error is a duplicate":          {`1 delivered; 1 statement "SET k ? NX → error OOM"; 1 server-error "set"; 1 acknowledged; `, ""},
		"timeout is a duplicate":        {`1 delivered; 1 statement "SET k ? NX → no reply"; 1 request-lost; 1 acknowledged; `, ""},
		"script answers zero":           {`1 delivered; 1 statement "EVAL ? k → 0"; 1 worker-crashed; ` + secondSkips, lost(model.CrashedWorker)},
		"write after the ack":           {`1 delivered; ` + secondSkips + `1 statement "SET k ? NX → OK"; 1 worker-crashed; `, ""},
		"claim outlives its owner":      {marks + `1 worker-crashed; 2 delivered; 2 error "busy"; 2 given-up; `, model.Stuck.After(model.CrashedWorker)},
		"pipeline error is a duplicate": {`1 delivered; 1 statement "SETNX k ?| EXPIRE k ? → error OOM, 0"; 1 server-error "setnx"; 1 acknowledged; `, ""},
		"no connection is a duplicate":  {`1 delivered; 1 network-broken "outage"; 1 acknowledged; `, ""},
		"mark in memory":                {`1 delivered; 1 statement "begin → BEGIN"; 1 effect-fails; 1 error; 2 delivered; 2 acknowledged; `, lost(model.FailedWork)},
		"crash erases the memory":       {`1 delivered; 1 effect; 1 acknowledged; 2 delivered; 2 worker-crashed; 3 delivered; 3 effect; 3 acknowledged; `, doubled(model.CrashedWorker)},
		"crash erases no server":        {marks + `1 effect; 1 acknowledged; 2 delivered; 2 worker-crashed; ` + thirdWorks, ""},
		"ack without a record": {
			marks + `1 effect; 1 worker-crashed; 2 delivered; 2 statement "SET k ? NX → error OOM"; 2 server-error "set"; 2 effect; 2 acknowledged; ` + thirdWorks,
			doubled(model.StoreError),
		},
	} {
		lines := strings.Split(strings.TrimSuffix(c.events, "; "), "; ")
		for i := range lines {
			lines[i] = strings.ReplaceAll(lines[i], "|", ";") // within a pipeline
		}
		l := logOfLines(t, lines)
		r := judge.Deliveries(l)
		_, got := judge.KnownCell(l)
		if r.Verdict != checker.Violated || got != c.want {
			t.Errorf("%s: got the cell %q, want %q\n%s", name, got, c.want, r.Explain())
		}
	}
}

func TestFailingOpenCoversReleaseOfFailedWork(t *testing.T) {
	const (
		isDone     = marks + `1 effect; 1 acknowledged; `
		meetsError = `2 delivered; 2 statement "SET k ? NX → error OOM"; 2 server-error "set"; `
		releases   = `2 statement "DEL k → 1"; 2 error; `
		fourth     = `4 delivered; 4 statement "SET k ? NX → OK"; 4 effect; 4 acknowledged; `
	)
	for name, c := range map[string]struct {
		events string
		want   checker.Verdict
	}{
		"its work fails":      {isDone + meetsError + `2 effect-fails; ` + releases + thirdWorks, checker.Pass},
		"it does not work":    {isDone + meetsError + releases + thirdWorks, checker.Violated},
		"it has met no error": {isDone + `2 delivered; 2 effect-fails; ` + releases + thirdWorks, checker.Violated},
		"the repeats go on":   {isDone + meetsError + `2 effect-fails; ` + releases + thirdWorks + fourth, checker.Violated},
	} {
		r := judge.Deliveries(logOfLines(t, strings.Split(c.events+`2 risk-accepted "DoubledAfterStoreError"`, "; ")))
		if r.Verdict != c.want {
			t.Errorf("%s: want %s:\n%s", name, c.want, r.Explain())
		}
	}
}

func TestExcusedMessageIsNotExactlyOnce(t *testing.T) {
	events := failsOpen + secondWorks + `2 risk-accepted "DoubledAfterStoreError"`
	r := judge.Deliveries(logOfLines(t, strings.Split(events, "; ")))
	if r.Verdict != checker.Pass || r.Effects.Once != 0 || r.Counts.Unavoidable != 0 {
		t.Errorf("%s, %+v, %+v", r.Verdict, r.Effects, r.Counts)
	}
}
