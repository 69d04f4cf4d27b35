package stores_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model/history"
)

func TestRulesOfDesigns(t *testing.T) {
	const (
		head = `effectonce history 1
store "by hand"
scenario ""
seed 0
epoch 2024-03-01T12:00:00Z
contract no-attempts=yes no-times=yes window=1h redelivery=1m %s
capabilities release
fault 1 "reply-lost" worker=1 from=1 to=2
`
		claimed, done, mismatch = ` -> ok claimed state="PROCESSING"`, ` -> ok not-claimed state="DONE"`, ` -> ok not-claimed state="MISMATCH"`
		fromClaim, late         = "retention=by-itself window-from-claim=yes", "\naccept LateWorker reason=\"rare\""
	)
	begin := func(worker int, rest string) string {
		return fmt.Sprintf(`w%d/%[1]d begin "o" "m" lease=1m now=%s`, worker, rest)
	}
	complete := func(worker int, rest string) string {
		return fmt.Sprintf(`w%d/%[1]d complete "o" "m" now=%s -> ok`, worker, rest)
	}
	apply := func(rest string) string { return `w1/1 apply-once "o" "m" effect="" account="" amount=0 now=` + rest }
	first, withPayload := begin(1, "0s"+claimed), begin(1, "0s payload=1"+claimed)
	// Each case ends with one call that is right, and one that is wrong.
	for name, c := range map[string]struct {
		facts        string
		before       []string
		right, wrong string
	}{
		"either result of two completions": {"", []string{first, begin(2, "2m"+claimed), complete(2, `2m result="b"`), complete(1, `2m result="a"`)},
			begin(3, "9m"+done+` result="a"`), begin(3, "9m"+done+` result="ab"`)},
		"a mismatch has no result": {"", []string{withPayload, complete(1, `0s payload=1 result="a"`)},
			begin(2, "9m payload=2"+mismatch), begin(2, "9m payload=2"+mismatch+` result="a"`)},
		"a bare refusal is no mismatch": {"no-record=yes", []string{withPayload, complete(1, "0s payload=1")},
			begin(2, "1s payload=2 -> ok not-claimed"), begin(2, "9m payload=2 -> ok not-claimed")},
		"a mismatch changes nothing": {"", []string{withPayload, begin(2, "0s payload=2"+mismatch)},
			begin(3, "2m payload=1"+claimed), begin(3, "2m payload=1"+mismatch)},
		"a broken claim may leave its fingerprint": {"", []string{begin(1, `0s payload=1 -> not-applied refusal=failed error="EOF" fault=1`)},
			begin(2, "0s payload=2"+mismatch), begin(2, "0s payload=1"+mismatch)},
		"a timely completion keeps the fingerprint": {late, []string{withPayload, complete(1, "0s payload=1")},
			begin(2, "9m payload=1"+done), begin(2, "9m payload=1"+mismatch)},
		"a late one may lose it": {late, []string{withPayload, complete(1, "2m payload=1"), begin(2, "9m payload=1"+done)},
			begin(2, "9m payload=2"+done), begin(2, "9m payload=2"+claimed)},
		"the window counts from the first claim": {fromClaim, []string{first, begin(2, "30m"+claimed), complete(2, "30m")},
			begin(3, "61m"+claimed), begin(3, "59m"+claimed)},
		"a claim after the window begins a new one": {fromClaim, []string{first, begin(2, "2h"+claimed)},
			begin(3, "2h1m"+claimed), begin(3, "2h1s"+claimed)},
		"an inbox counts from a failed try": {fromClaim, []string{apply(`0s -> not-applied refusal=failed error="EOF" fault=1`), apply("30m -> ok applied")},
			apply("61m -> ok applied"), apply("59m -> ok applied")},
		"a cap": {"cap=100", []string{first, complete(1, "0s")}, begin(2, "0s others=100"+claimed), begin(2, "0s others=99"+claimed)},
		"a release removes the mark": {"claim-is-mark=yes no-lease=yes", []string{first, begin(2, "0s"+done), `w1/1 release "o" "m" claim=1 now=0s visible-at=0s reason="" -> ok`},
			begin(2, "0s"+claimed), begin(2, "0s"+done)},
	} {
		for last, want := range map[string]checker.Verdict{c.right: checker.Pass, c.wrong: checker.Violated} {
			text := fmt.Sprintf(head, c.facts)
			for i, call := range append(c.before, last) {
				text += fmt.Sprintf("op %d %s\n", i+1, strings.Replace(call, " ->", fmt.Sprintf(" call=%d return=%d ->", 2*i+1, 2*i+2), 1))
			}
			h, err := history.Parse(fmt.Sprintf("%send %d\n", text, len(c.before)+1))
			if err == nil {
				h, err = history.Parse(h.Print())
			}
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if r := stores.Check(h); r.Verdict != want {
				t.Errorf("%s: want %s, got %s\n%s", name, want, r.Explain(), text)
			}
		}
	}
}
