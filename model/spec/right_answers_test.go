package spec_test

import (
	"slices"
	"testing"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/spec"
)

func TestRightAnswers(t *testing.T) {
	own := calls(begin(0).claimed(1))
	overtaken := calls(begin(0).claimed(1), begin(30*sec).claimed(2))
	finished := calls(begin(0).claimed(1), completeClaim(1, sec).ok())
	for _, c := range []struct {
		name  string
		given []*call
		then  *call
		want  []string
	}{
		{"first claim", nil, begin(0).not(processing(1, 30*sec, 0)), []string{`ok claimed state="PROCESSING" attempts=1 lease-until=30s updated-at=0s token="1"`}},
		{"live claim", own, begin(sec).claimed(2), []string{`ok not-claimed state="PROCESSING" attempts=1 lease-until=30s updated-at=0s token="100"`}},
		{"expired claim", own, begin(30 * sec).not(processing(1, 30*sec, 0)), []string{`ok claimed state="PROCESSING" attempts=2 lease-until=1m0s updated-at=30s token="101"`}},
		{"done", finished, begin(2 * sec).claimed(2), []string{`ok not-claimed state="DONE" attempts=1 updated-at=1s token="100"`}},
		{"stale completion", overtaken, completeClaim(1, 31*sec).ok(), []string{"not-applied refusal=fenced"}},
		{"stale effect", overtaken, commit(1, 31*sec, 1).ok(), []string{"not-applied refusal=fenced"}},
		{"owner in time", own, completeClaim(1, sec).fenced(), []string{"ok"}},
		{"late owner", own, completeClaim(1, 31*sec).ok(), []string{"ok", "not-applied refusal=fenced"}},
		{"no record", nil, complete(0).ok(), []string{"not-applied refusal=not-found"}},
		{"inbox", nil, applyOnce(0, 0).ok(), []string{"ok applied"}},
		{"lookup", own, lookup().ok(), []string{`ok found state="PROCESSING" attempts=1 lease-until=30s updated-at=0s token="100"`}},
		{"prune", finished, prune(2 * sec).count(0), nil},
	} {
		h := newHistory(model.Contract{}, slices.Concat(c.given, []*call{c.then}))
		rules, now, events := spec.NewRules(h.Contract), spec.Fresh(), spec.EventsOf(h)
		last := len(events) - 1
		for i := range events[:last] {
			now = now.Next(rules, &events[i])
		}
		var got []string
		for _, a := range rules.RightAnswers(h, now, &events[last]) {
			o := h.Operations[last]
			o.Answer = a
			got = append(got, h.PrintAnswer(&o))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s:\ngot  %q\nwant %q", c.name, got, c.want)
		}
	}
}
