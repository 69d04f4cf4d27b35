package spec_test

import (
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// nasty holds strings that occur in real message ids or that could break the text.
var nasty = []string{
	"", " ", "a b", "a\x00b", "line\nfeed", "\r", "\t", `quo"te`, `back\slash`, "\xff\xfe", "é", "e\u0301", "\u2028", "\ufffd", " -> ok",
	"=", "#1", "none", "end 3", "|", "a|b", "日本", "\U0010ffff", strings.Repeat("k", 1024), strings.Repeat("\x00", 64), "`", "'", "\x7f", "\\x00",
}

// rich returns a history with at least one of everything.
func rich() *history.History {
	h := newHistory(model.Contract{
		Precision: ms, Window: 100 * time.Hour, MaxAttempts: 9, OrderedToken: true,
		Waivers: []model.Waiver{
			{Invariant: model.SurvivesRestart, Reason: `kept in "memory"` + "\n", Until: time.Date(2030, 1, 2, 3, 4, 5, 6, time.UTC)},
			{Invariant: model.TypedAnswers, Reason: "é"},
		},
	}, calls(
		begin(0).claimed(1), beginAs("n\n", sec).not(processing(1, 30*sec, 0)).token("100"), beginAs("", 2*sec).lost(),
		complete(3*sec).handle(2).fenced(), completeClaim(1, 4*sec).failed(), commit(1, 5*sec, 2).ok(), completeResult(1, 6*sec, "\x00").ok(),
		release(1, 7*sec, 8*sec).notFound(), extend(1, 9*sec).not(processing(1, 39*sec, 0)), bury(0, 10*sec).refused(), replay(11*sec).applied(),
		applyOnce(12*sec, 1).yes(), applyOnce(13*sec, 0).ok(), prune(14*sec).ok(), lookup().found(done(1, 5*sec)).result("").because("r").token("100"),
		lookup().ok(), begin(0).zeroNow().lease(-1).refused(), deliver(12*sec, 1).buried(), begin(0).around(sec, 2*sec).lost(),
	))
	h.Scenario, h.Seed = "it's \"rich\"", math.MaxUint64
	h.Capabilities, h.Zones = []model.Kind{model.CompleteClaim, model.Lookup}, []int{0, -3600, 20700}
	h.Faults[0].To = 99
	h.Faults = append(h.Faults, history.Fault{ID: 2, Name: "paused\x00", Worker: 2, From: 3, Detail: "a \"b\"\n"})
	h.Situations = []history.SituationCount{{Name: "a lease ran out", Count: 3}, {Name: "", Count: -1}}
	h.Operations[13].Answer.Count = 4
	h.Operations[0].Unseen, h.Operations[0].Unreachable = true, 2
	h.Operations[2].Closed = 70
	last := &h.Operations[len(h.Operations)-1]
	last.Return, last.Answer, last.ReturnedAt = 0, history.Answer{}, model.NoInstant
	return h
}

func TestHistoryRoundTrip(t *testing.T) {
	h := rich()
	if err := h.Validate(); err != nil {
		t.Fatal(err)
	}
	for i, s := range nasty {
		same := rich()
		same.Store, same.Scenario = s, s
		same.Operations[i%len(same.Operations)].Key = model.Key{}
		for o := range same.Operations {
			if same.Operations[o].Kind.Keyed() {
				same.Operations[o].Key = model.Key{Consumer: s, ID: nasty[(i+o)%len(nasty)]}
			}
		}
		same.Operations[1].Nonce, same.Operations[0].Answer.Token, same.Operations[7].Reason, same.Operations[6].Result = s, s, s, s
		same.Operations[4].Answer.Error, same.Operations[14].Answer.Result, same.Operations[14].Answer.State = s, s, model.State(s)
		same.Operations[5].Effect.ID, same.Operations[5].Effect.Account, same.Effects[0].Key.ID = s, s, s
		same.Effects[0].Effect.Amount, same.Situations[0].Name = math.MinInt64, s
		roundTrip(t, same)
	}
	roundTrip(t, h)
	roundTrip(t, &history.History{})
}

// roundTrip fails unless the printed history parses back to an equal history with the same text.
func roundTrip(t *testing.T, h *history.History) {
	t.Helper()
	text := h.Print()
	again, err := history.Parse(text)
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	if !reflect.DeepEqual(again, h) {
		t.Fatalf("parsed back to a different history:\n%s\nwas\n%s", again.Print(), text)
	}
	if again.Print() != text {
		t.Fatalf("prints differently:\n%s\nwas\n%s", again.Print(), text)
	}
	for i, line := range operationLines(text) {
		if got := h.PrintOperation(&h.Operations[i]); got != line {
			t.Fatalf("operation %d prints as %q alone and %q in the history", i+1, got, line)
		}
		if _, answer, _ := strings.Cut(line, " -> "); !strings.HasSuffix(line, " -> "+h.PrintAnswer(&h.Operations[i])) {
			t.Fatalf("operation %d prints its answer as %q alone", i+1, answer)
		}
	}
}

func operationLines(text string) (lines []string) {
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "op ") {
			lines = append(lines, strings.TrimSuffix(line, "\n"))
		}
	}
	return lines
}

func TestFarInstantsRoundTrip(t *testing.T) {
	for _, from := range []model.Instant{0, 1, -1, epoch, math.MinInt64, math.MaxInt64, math.MinInt64 + 1, math.MaxInt64 - 1} {
		for _, now := range []model.Instant{0, 1, -1, epoch, epoch + 1, math.MinInt64, math.MaxInt64, math.MinInt64 + 7, math.MaxInt64 - 7, math.MinInt64 / 2} {
			h := newHistory(model.Contract{}, calls(begin(0).claimed(1), prune(0).ok()))
			h.Epoch = from
			o := &h.Operations[0]
			o.Now, o.CalledAt, o.ReturnedAt, o.Answer.LeaseUntil, o.Answer.UpdatedAt, o.Lease = now, now, now, now, now, math.MinInt64
			h.Operations[1].Before = now
			roundTrip(t, h)
		}
	}
}
