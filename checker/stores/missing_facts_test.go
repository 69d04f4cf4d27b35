package stores_test

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model/history"
)

func TestMissingFactIsNamed(t *testing.T) {
	const (
		header = `effectonce history 1
store "by hand"
scenario ""
seed 0
epoch 2024-03-01T12:00:00Z
contract
capabilities
`
		begun    = `op 1 w1/1 begin "c" "m" now=0s lease=30s call=1 return=2 -> ok claimed state="PROCESSING" attempts=1 lease-until=30s updated-at=0s token="1"` + "\n"
		release  = `op 2 w1/1 release "c" "m" claim=#1 now=1s visible-at=20s reason="" call=3 return=4 -> ok` + "\n"
		second   = `op 3 w2/2 begin "c" "m" now=2s lease=30s call=5 return=6 -> ok claimed state="PROCESSING" attempts=2 lease-until=32s updated-at=2s token="2"` + "\n"
		complete = `op 2 w1/1 complete-claim "c" "m" claim=#1 now=1s call=3 return=4 -> ok` + "\n"
	)
	for name, c := range map[string]struct{ operations, want string }{
		"no record": {`op 1 w1/1 begin "c" "m" now=0s lease=30s call=1 return=2 -> ok claimed` + "\n",
			"If Begin only says whether it granted the claim, set Contract.NoRecord."},
		"no attempts": {strings.Replace(begun, " attempts=1", "", 1), "If the store does not count attempts, set Contract.NoAttempts."},
		"no times":    {strings.Replace(begun, " lease-until=30s updated-at=0s", "", 1), "If the store does not return times, set Contract.NoTimes."},
		"neither attempts nor times": {strings.Replace(begun, " attempts=1 lease-until=30s updated-at=0s", "", 1),
			"If the store does not count attempts, set Contract.NoAttempts. If the store does not return times, set Contract.NoTimes."},
		"complete without a record": {`op 1 w1/1 complete "c" "m" now=0s call=1 return=2 -> ok` + "\n",
			"If Complete may return nil although there is no record, set Contract.AcceptsMissing."},
		"repeated completion": {begun + complete + `op 3 w1/1 complete-claim "c" "m" claim=#1 now=2s call=5 return=6 -> not-applied refusal=fenced` + "\n",
			"If a claim ends with its first Complete, even if that call fails, set Contract.RefusesRepeat."},
		"release without a delay": {begun + release + second, "If Release has no delay, set Contract.ReleasesAtOnce."},
		"release deletes the record": {begun + release + strings.Replace(second, "attempts=2", "attempts=1", 1),
			"If the store does not count attempts, set Contract.NoAttempts. If Release has no delay, set Contract.ReleasesAtOnce."},
		"DEAD is pruned": {begun + `op 2 w1/1 bury "c" "m" claim=#1 now=1s reason="" call=3 return=4 -> ok` + "\n" + `op 3 w1/1 prune before=2s call=5 return=6 -> ok count=1` + "\n",
			"If the store also removes old records that are released, DEAD or abandoned, set Contract.PurgesFailed."},
		"an old DONE record stays": {begun + complete + `op 3 w1/1 prune before=2s call=5 return=6 -> ok count=0` + "\n" +
			`op 4 w1/1 begin "c" "m" now=40s lease=30s call=7 return=8 -> ok not-claimed state="DONE" attempts=1 updated-at=1s` + "\n", ""},
		"a live claim is pruned": {begun + `op 2 w1/1 prune before=2s call=3 return=4 -> ok count=1` + "\n", ""},
		"DEAD at a takeover": {begun + `op 2 w1/1 begin "c" "m" now=30s lease=30s call=3 return=4 -> ok not-claimed state="DEAD" attempts=1` + "\n",
			"If a message is DEAD after 1 attempt, set Contract.MaxAttempts."},
		"the fact leaves another message wrong": {`op 1 w1/1 complete "c" "m" now=0s call=1 return=2 -> ok` + "\n" +
			`op 2 w1/1 begin "c" "other" now=0s lease=30s call=3 return=4 -> ok not-claimed state="DONE"` + "\n", ""},
		"first completion refused": {begun + strings.Replace(complete, "-> ok", "-> not-applied refusal=fenced", 1), ""},
		"wrong attempts":           {strings.Replace(begun, "attempts=1", "attempts=2", 1), ""},
		"wrong lease":              {strings.Replace(begun, "lease-until=30s", "lease-until=20s", 1), ""},
		"DONE claimed again": {begun + complete + `op 3 w1/1 begin "c" "m" now=40s lease=30s call=5 return=6 -> ` +
			`ok claimed state="PROCESSING" attempts=2 lease-until=1m10s updated-at=40s token="2"` + "\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			h, err := history.Parse(header + c.operations + "end " + string('0'+rune(strings.Count(c.operations, "\n"))) + "\n")
			if err != nil {
				t.Fatal(err)
			}
			var j stores.Judge
			reason := j.Judge(h).Reason
			if reason == nil {
				t.Fatal("the history is allowed")
			}
			if got := j.MissingFacts(h, reason); got != c.want {
				t.Errorf("%s\ngot  %q\nwant %q", reason.Sentence, got, c.want)
			}
		})
	}
}
