package spec_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

var namesALine = regexp.MustCompile(`^model: history: line \d+: `)

func TestTruncatedHistoryIsRefused(t *testing.T) {
	text := rich().Print()
	for n := range strings.TrimSpace(text) {
		if _, err := history.Parse(text[:n]); err == nil {
			t.Fatalf("cut after %d of %d bytes, but parsed", n, len(text))
		} else if !namesALine.MatchString(err.Error()) {
			t.Fatalf("cut after %d bytes: the error %v names no line", n, err)
		}
	}
}

// repeatable matches lines that a history may have any number of. One more or one less is a valid history.
var repeatable = regexp.MustCompile(`^(waiver|zone|fault|situation|ledger|effect) `)

func TestReorderedLinesAreRefused(t *testing.T) {
	lines := strings.SplitAfter(strings.TrimSuffix(rich().Print(), "\n"), "\n")
	lines[len(lines)-1] += "\n"
	refuse := func(what string, i int, parts ...[]string) {
		t.Helper()
		if _, err := history.Parse(strings.Join(slices.Concat(parts...), "")); err == nil {
			t.Errorf("line %d %s, but parsed: %s", i+1, what, lines[i])
		}
	}
	for i, line := range lines {
		if !repeatable.MatchString(line) {
			refuse("twice", i, lines[:i+1], lines[i:])
			refuse("missing", i, lines[:i], lines[i+1:])
		}
		verb := func(line string) string { first, _, _ := strings.Cut(line, " "); return first }
		if i+1 < len(lines) && (!repeatable.MatchString(line) || verb(line) != verb(lines[i+1])) {
			refuse("swapped with the next", i, lines[:i], []string{lines[i+1], line}, lines[i+2:])
		}
	}
}

// edits are invalid changes, each with a part of the error that Parse must return.
var edits = []struct{ name, old, replacement, want string }{
	{"another version", "history 1\n", "history 2\n", "line 1"},
	{"an unknown line", "seed 1", "sede 1", "line 4"},
	{"an unknown fact", " precision=1ms", " precison=1ms", "line 6: unknown fact"},
	{"a fact twice", " precision=1ms", " precision=1ms precision=1ms", "line 6"},
	{"a fact with the strict value", " precision=1ms", " precision=1ms no-lease=no", "fact no-lease"},
	{"an unknown field", " lease=30s", " lesae=30s", "unexpected"},
	{"a field of another kind", " claim=#1 now=4s", " claim=#1 nonce=\"n\" now=4s", "unexpected"},
	{"a missing field", " lease=30s", "", "the field lease is missing"},
	{"a word too many", `store "table"`, `store "table" "x"`, "line 2: unexpected"},
	{"an answer without a return", "call=1 return=2", "call=1", "either a return or"},
	{"an offset beyond the last instant", "now=0s", "now=2500000h", "outside the years"},
	{"a worker beyond the limit", "op 1 w1/1", "op 1 w10001/1", "up to w10000"},
	{"a field twice", " lease=30s", " lease=30s lease=30s", "unexpected"},
	{"an unquoted string", `store "table"`, `store table`, "not a quoted string"},
	{"another way to quote", `store "table"`, "store `table`", "not a quoted string"},
	{"an open quote", `store "table"`, `store "table`, "no closing quote"},
	{"a word for a number", "call=1 ", "call=one ", "call:"},
	{"a number too large", "call=1 ", "call=99999999999999999999 ", "call:"},
	{"an operation out of order", "op 2 ", "op 3 ", "operation 2: numbered 3"},
	{"a call out of order", "call=3 ", "call=1 ", "operation 2: called at 1"},
	{"an answer before its call", "call=1 return=2", "call=2 return=1", "operation 1: returned at 1"},
	{"a claim by a later operation", "claim=#1 now=4s", "claim=#9 now=4s", "operation 5: presents the claim of operation 9"},
	{"a claim that is not granted", "claim=#1 now=4s", "claim=#2 now=4s", "operation 5: presents the claim of operation 2"},
	{"an invalid worker", "op 1 w1/1", "op 1 x1/1", "not a worker"},
	{"a worker with more", "op 1 w1/1", "op 1 w1/1/1", "not a worker"},
	{"an unknown kind", "op 1 w1/1 begin ", "op 1 w1/1 steal ", "unknown kind"},
	{"an unknown outcome", "-> ok claimed", "-> fine claimed", "unknown outcome"},
	{"an unknown word", "-> ok claimed", "-> ok grabbed", "neither"},
	{"an unknown refusal", "refusal=fenced", "refusal=gone", "unknown refusal"},
	{"ok with a refusal", "-> not-applied refusal=fenced", "-> ok refusal=fenced", "operation 4"},
	{"a flag with a value", " unseen", " unseen=yes", "a flag has no value"},
	{"a fault that does not exist", "fault=1", "fault=7", "names fault 7"},
	{"no arrow", " -> ok claimed", " ok claimed", "line"},
	{"an unknown invariant", "waiver TypedAnswers", "waiver TypedAnswer", "unknown invariant"},
	{"an end that counts wrongly", "end 19", "end 17", "the end line counts"},
	{"text after the end", "end 19\n", "end 19\nend 19\n", "after the end"},
	{"an invalid epoch", "epoch 2024-03-01T12:00:00Z", "epoch yesterday", "not an RFC 3339 time"},
	{"an epoch after the last", "epoch 2024-", "epoch 9024-", "line"},
	{"an invalid offset", "now=0s", "now=soon", "not an offset"},
	{"an offset too long for a duration", "now=0s", "now=9999999h", "not an offset"},
}

func TestInvalidEditIsRefused(t *testing.T) {
	text := rich().Print()
	for _, e := range edits {
		t.Run(e.name, func(t *testing.T) {
			edited := strings.Replace(text, e.old, e.replacement, 1)
			if edited == text {
				t.Fatalf("the text has no %q:\n%s", e.old, text)
			}
			if _, err := history.Parse(edited); err == nil || !strings.Contains(err.Error(), e.want) {
				t.Errorf("got %v, want %q", err, e.want)
			}
		})
	}
}

func TestValidEditChangesVerdict(t *testing.T) {
	h := newHistory(model.Contract{}, calls(begin(0).claimed(1), begin(30*sec).claimed(2)))
	edited, err := history.Parse(strings.Replace(h.Print(), "attempts=2", "attempts=3", 1))
	if err != nil {
		t.Fatal(err)
	}
	if !accepted(spec.NewRules(h.Contract), h) || accepted(spec.NewRules(h.Contract), edited) {
		t.Error("the edited answer did not change the verdict")
	}
}

func TestOldNamesAreTranslated(t *testing.T) {
	const head = `effectonce history 1
store "mark"
scenario "reply lost"
seed 7
epoch 2024-03-01T12:00:00Z
contract
capabilities
`
	old := head + `fault 1 "reply lost" worker=0 from=1 to=9
fault 2 "half a request" worker=2 from=3 to=0 detail="reply lost"
fault 3 "server killed" worker=0 from=5 to=6
mark "reply lost on the wire" 2
op 1 w1/1 complete "orders" "a late fault=1" now=5s call=1 -> pending late
op 2 w1/1 complete "orders" "mark" now=5s call=2 -> pending late fault=1
op 3 w1/1 complete "orders" " late" now=5s call=3 return=4 -> unknown refusal=failed error="too late" fault=2
end 3
`
	want := head + `fault 1 "reply-lost" worker=0 from=1 to=9
fault 2 "half-request" worker=2 from=3 to=0 detail="reply lost"
fault 3 "server killed" worker=0 from=5 to=6
situation "reply lost on the wire" 2
op 1 w1/1 complete "orders" "a late fault=1" now=5s call=1 -> pending hung
op 2 w1/1 complete "orders" "mark" now=5s call=2 -> pending hung fault=1
op 3 w1/1 complete "orders" " late" now=5s call=3 return=4 -> unknown refusal=failed error="too late" fault=2
end 3
`
	h, err := history.Parse(old)
	if err != nil {
		t.Fatal(err)
	}
	if got := h.Print(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestOldFaultNamesAreTranslated(t *testing.T) {
	for old, renamed := range map[string]string{
		"request lost": "request-lost", "reply lost": "reply-lost", "half a request": "half-request", "half a reply": "half-reply",
		"connection cut": "connection-cut", "batch cut": "batch-cut", "crash before": "crash-before", "crash after": "crash-after",
		"crash within": "crash-within", "answer unseen": "unseen",
	} {
		h, err := history.Parse((&history.History{Faults: []history.Fault{{ID: 1, Name: old, From: 1}}}).Print())
		if err != nil || h.Faults[0].Name != renamed {
			t.Errorf("%q: %v, want %q", old, err, renamed)
		}
	}
}

func TestOtherSpellingsGiveTheSameHistory(t *testing.T) {
	text := rich().Print()
	for name, edit := range map[string][2]string{
		"facts in another order":              {"precision=1ms window=100h0m0s", "window=100h0m0s precision=1ms"},
		"fields in another order":             {"now=0s lease=30s", "lease=30s now=0s"},
		"two spaces":                          {"now=0s lease", "now=0s  lease"},
		"a space at the end":                  {"capabilities complete-claim lookup\n", "capabilities complete-claim lookup \n"},
		"carriage returns":                    {"\n", "\r\n"},
		"a lease in other words":              {"lease=30s", "lease=0.5m"},
		"a number with a sign":                {"call=1 ", "call=+1 "},
		"a claim without its sign":            {"claim=#1 now=4s", "claim=1 now=4s"},
		"an epoch in another zone":            {"epoch 2024-03-01T12:00:00Z", "epoch 2024-03-01T13:00:00+01:00"},
		"a near instant printed as a far one": {"now=0s", "now=@2024-03-01T12:00:00Z"},
		"a byte order mark":                   {"effectonce history", "\ufeffeffectonce history"},
		"comments and blank lines":            {"\n", "\t# note\n\n"},
		"an epoch as Python prints it":        {"epoch 2024-03-01T12:00:00Z", "epoch 2024-03-01 12:00:00.000000+00:00"},
	} {
		edited := strings.ReplaceAll(text, edit[0], edit[1])
		if h, err := history.Parse(edited); edited == text || err != nil || h.Print() != text {
			t.Errorf("%s: not the same history: %v", name, err)
		}
	}
}
