package diagnose_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// The calls of a store with a lease of 30s and a TTL of a day. %[1]s stands for the times of the call.
const (
	grantedClaim = `begin "o" "m" lease=30s %[1]s -> ok claimed`
	refusedClaim = `begin "o" "m" lease=30s %[1]s -> ok not-claimed`
	claimOfOther = `begin "p" "m" lease=30s %[1]s -> ok claimed`
	endOfOther   = `complete "p" "m" %[1]s -> ok`
	completion   = `complete "o" "m" %[1]s -> ok`
)

// timedCall is a call so many seconds after the start.
type timedCall struct {
	text   string
	second int
}

func historyOf(t *testing.T, calls []timedCall) *history.History {
	t.Helper()
	text := "effectonce history 1\nstore \"by hand\"\nscenario \"\"\nseed 0\nepoch 2024-03-01T12:00:00Z\n" +
		"contract clock=server window=24h0m0s redelivery=12h0m0s retention=by-itself no-record=yes\ncapabilities\n"
	for i, c := range calls {
		times := fmt.Sprintf("call=%d return=%d called-at=%ds returned-at=%[3]ds", 2*i+1, 2*i+2, c.second)
		call := strings.Replace(fmt.Sprintf(c.text, times), `"m"`, fmt.Sprintf(`"m" now=%ds`, c.second), 1)
		text += fmt.Sprintf("op %d w1/1 %s\n", i+1, call)
	}
	h, err := history.Parse(text + fmt.Sprintf("end %d\n", len(calls)))
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// redisStatements reads lines such as "2 claim.go SET k ? NX → OK": the call, the line of code, and the statement.
func redisStatements(lines []string) (all []run.Statement) {
	for _, line := range lines {
		words := strings.SplitN(line, " ", 3)
		s := run.Statement{What: deliverylog.Statement, IsRedis: true}
		s.Operation, _ = strconv.Atoi(words[0])
		s.Source = words[1]
		s.Request, s.Reply, _ = strings.Cut(words[2], " → ")
		s.IsWrite = !strings.HasPrefix(s.Request, "GET")
		s.Reply, s.IsBroken = strings.CutSuffix(s.Reply, " (lost)")
		s.FoundNothing = s.Reply == "nil" || s.Reply == "0"
		all = append(all, s)
	}
	return all
}

const claims = "claim.go SET k ? EX 30 NX → OK"

var claimedAgain = []timedCall{{grantedClaim, 1}, {completion, 2}, {grantedClaim, 100}}

var culprits = map[string]struct {
	calls         []timedCall
	statements    []string
	needed        int // the plan passes without this call
	line, because string
}{
	"short TTL": {
		calls:      claimedAgain,
		statements: []string{"1 " + claims, "2 done.go SET k ? PX 86400 → OK", "3 " + claims},
		line:       "done.go",
		because:    "Complete gave the record a TTL of 1m26.4s (#2).",
	},
	"right TTL, and the key is gone": {
		calls:      claimedAgain,
		statements: []string{"1 " + claims, "2 done.go SET k ? EX 86400 → OK", "3 " + claims},
	},
	"no TTL": {
		calls:      []timedCall{{grantedClaim, 1}, {completion, 2}, {refusedClaim, 400_000}},
		statements: []string{"1 " + claims, "2 done.go SET k ? → OK", "3 claim.go SET k ? EX 30 NX → nil"},
		line:       "done.go",
		because:    "Complete left the record without a TTL (#2).",
	},
	"TTL in a second request": {
		calls:      []timedCall{{grantedClaim, 1}, {refusedClaim, 100}},
		statements: []string{"1 claim.go SETNX k ? → 1 (lost)", "2 claim.go SETNX k ? → 0"},
		line:       "claim.go",
		because:    "Begin left the record without a TTL (#1).",
	},
	"completion writes nothing": {
		calls:      claimedAgain,
		statements: []string{"1 " + claims, "2 done.go SET k ? EX 86400 NX → nil", "3 " + claims},
		line:       "done.go",
		because:    "Complete returned nil although its statement changed nothing (#2).",
	},
	"scripts hide who is wrong": {
		calls:      claimedAgain,
		statements: []string{"1 claim.go EVALSHA a 1 k → 1", "2 done.go EVALSHA b 1 k → 0", "3 claim.go EVALSHA a 1 k → 1"},
	},
	"code compares the deadline": {
		calls:      []timedCall{{grantedClaim, 1}, {refusedClaim, 100}},
		statements: []string{"1 claim.go SETNX k ? → 1", "2 claim.go SETNX k ? → 0", "2 read.go GET k → a value"},
	},
	"refusal prolongs the lease": {
		calls:      []timedCall{{grantedClaim, 1}, {refusedClaim, 20}, {refusedClaim, 40}},
		statements: []string{"1 claim.go EVALSHA a 1 k → 1", "2 claim.go EVALSHA a 1 k → 0", "3 claim.go EVALSHA a 1 k → 0"},
		needed:     2,
		line:       "claim.go",
		because:    "The plan passes without begin #2, which should change nothing.",
	},
	"completion hits another consumer": {
		calls:      []timedCall{{grantedClaim, 1}, {claimOfOther, 2}, {endOfOther, 3}, {grantedClaim, 4}},
		statements: []string{"1 " + claims, "2 " + claims, "3 done.go EVALSHA b 1 k → 2", "4 " + claims},
		needed:     3,
		line:       "done.go",
		because:    "The plan passes without complete #3, which is for another consumer.",
	},
	"takeover keeps the old time": {
		calls:      []timedCall{{grantedClaim, 1}, {grantedClaim, 100}, {grantedClaim, 101}},
		statements: []string{"1 claim.go SETNX k ? → 1", "2 claim.go SETNX k ? → 0", "2 takeover.go EVALSHA a 1 k → 1", "3 claim.go SETNX k ? → 0", "3 takeover.go EVALSHA a 1 k → 1"},
		line:       "takeover.go",
	},
	"first claim or takeover": {
		calls:      []timedCall{{grantedClaim, 1}, {grantedClaim, 2}},
		statements: []string{"1 claim.go EVALSHA a 1 k → 1", "2 takeover.go EVALSHA b 1 k → 1"},
	},
	"a lock in SQL, or a wrong condition": {
		calls: claimedAgain,
		statements: []string{
			"1 " + claims, "3 read.go GET k → a value", "2 done.go SET k ? → OK",
			"3 lock.go INSERT INTO kv VALUES ($1) ON CONFLICT (k) DO UPDATE SET v = $2 WHERE expires < now() → INSERT 0 1",
			"3 takeover.go UPDATE kv SET v = $2 WHERE k = $1 → UPDATE 1",
		},
		because: "The requests of #2 and #3 were interleaved: #2 wrote between two requests of begin #3.",
	},
	"claim overwrites DONE": {
		calls:      claimedAgain,
		statements: []string{"1 " + claims, "3 read.go GET k → a value", "2 done.go SET k ? → OK", "3 takeover.go SET k ? → OK"},
		line:       "takeover.go",
		because:    "The requests of #2 and #3 were interleaved: #2 wrote between two requests of begin #3.",
	},
}

func TestCulpritIsGuiltyOrUnknown(t *testing.T) {
	for name, c := range culprits {
		t.Run(name, func(t *testing.T) {
			h := historyOf(t, c.calls)
			r := stores.Check(h)
			if r.Verdict != checker.Violated {
				t.Fatalf("the history is %s", r.Verdict)
			}
			if c.needed > 0 && !slices.Contains(r.Reasons[0].Operations, c.needed) { // a run adds the calls for other messages
				r.Reasons[0].Operations = []int{1, 2, 3, 4}
			}
			passesWithout := func(operations []int) bool { return slices.Contains(operations, c.needed) }
			got := diagnose.FindCulprit(h, &r.Reasons[0], redisStatements(c.statements), passesWithout)
			if got.Source != c.line || got.Sentence != c.because {
				t.Errorf("got %+v, want the line %q and %q\n%s", got, c.line, c.because, r.Explain())
			}
		})
	}
}
