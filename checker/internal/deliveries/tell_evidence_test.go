package deliveries_test

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// logOfLines makes the log of one message. A line has a worker, which is also the delivery, and an event. Each step of the code gets the
// number of its line as its source.
func logOfLines(t *testing.T, lines []string) *deliverylog.Log {
	t.Helper()
	text := "effectonce deliveries 1\nhandler \"h\"\nscene \"it happened\"\nadvice \"\"\nseed 1\nlease 1s\n"
	for i, line := range lines {
		worker, event, _ := strings.Cut(strings.TrimLeft(line, ">! "), " ")
		if strings.HasPrefix(event, "statement") || strings.HasPrefix(event, "status") || strings.HasPrefix(event, "effect-") {
			event = strings.Replace(event, `"`, fmt.Sprintf(`source="shop/a b.go:%d" "`, i), 1)
		}
		text += fmt.Sprintf("%dms m1 delivery=%s w%s %s\n", i, worker, worker, event)
	}
	l, err := deliverylog.Parse(text + fmt.Sprintf("end %d\n", len(lines)))
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// In markedLogs, each statement that must be marked begins with >, and the guilty one with !. Without that, the failure must blame no line.
var markedLogs = map[string]string{
	"race past a check": `1 delivered
		1 statement "SELECT name FROM customers → 1 row"
		> 1 statement "SELECT FROM inbox → 0 rows"
		2 delivered
		2 statement "SELECT name FROM customers → 1 row"
		! 2 statement "SELECT FROM inbox → 0 rows"
		> 1 statement writes=kept "INSERT INTO charges VALUES ($1) → INSERT 0 1"
		1 statement writes=kept "UPDATE stats SET n = n + ? → UPDATE 1"
		1 statement writes=kept "INSERT INTO inbox VALUES ($1) → INSERT 0 1"
		1 acknowledged
		> 2 statement writes=kept "INSERT INTO charges VALUES ($1) → INSERT 0 1"
		2 statement writes=kept "UPDATE stats SET n = n + ? → UPDATE 1"
		2 acknowledged
		2 result-beyond "charges: expected (count=1), found (count=2)"`,
	"no check, but a lookup without rows": `1 delivered
		1 statement "SELECT * FROM payments → 1 row"
		1 statement "SELECT * FROM images → 0 rows"
		! 1 statement writes=kept "UPDATE payments SET paid = $1 → UPDATE 1"
		1 acknowledged
		2 delivered
		2 statement "SELECT * FROM payments → 1 row"
		2 statement "SELECT * FROM images → 0 rows"
		> 2 statement writes=kept "UPDATE payments SET paid = $1 → UPDATE 1"
		2 acknowledged
		2 result-beyond "raised: expected (paid=1), found (paid=2)"`,
	"ignored error of the commit": `1 delivered
		1 statement transaction=1 "begin → BEGIN"
		1 statement transaction=1 "INSERT INTO charges VALUES ($1) → INSERT 0 1"
		! 1 statement transaction=1 writes=rolled-back "commit → no reply"
		1 request-lost "COMMIT"
		1 acknowledged`,
	"mark before the work": `1 delivered
		1 statement "INCR seen → 1"
		! 1 statement "SET done:<m1> ? EX ? → OK"
		1 worker-crashed
		2 delivered
		2 statement "GET settings → a value"
		2 statement "GET done:<m1> → a value"
		2 acknowledged`,
	"commit after the response": `1 delivered
		1 statement transaction=1 "SELECT name FROM customers → 1 row"
		1 statement transaction=1 "INSERT INTO charges VALUES ($1) → INSERT 0 1"
		1 acknowledged
		1 worker-crashed`,
	"status before the commit": `1 delivered
		1 statement transaction=1 "INSERT INTO charges VALUES ($1) → INSERT 0 1"
		! 1 status-written "201"
		> 1 statement transaction=1 writes=rolled-back "COMMIT → no reply"
		1 request-lost "COMMIT"
		1 acknowledged status=201`,
	"unguarded counters": `1 delivered
		! 1 statement "INCRBY points ? → 5"
		> 1 statement "MULTI; HINCRBY totals ? ?; EXEC → OK, QUEUED, 1"
		1 acknowledged
		2 delivered
		> 2 statement "INCRBY points ? → 10"
		> 2 statement "MULTI; HINCRBY totals ? ?; EXEC → OK, QUEUED, 2"
		2 acknowledged
		2 result-beyond "points: expected (value=5), found (value=10)"`,
	"counter in one transaction with a guard that refuses": `1 delivered
		> 1 statement "MULTI; SETNX done:<m1> ?; INCR points; EXEC → OK, QUEUED, QUEUED, 1, 1"
		1 acknowledged
		2 delivered
		> 2 statement "MULTI; SETNX done:<m1> ?; INCR points; EXEC → OK, QUEUED, QUEUED, 0, 2"
		2 acknowledged
		2 result-beyond "points: expected (value=1), found (value=2)"`,
	"webhook that drops an error": `1 delivered
		! 1 statement "INSERT INTO charges VALUES ($1) → no reply"
		1 request-lost "INSERT"
		1 acknowledged status=200`,
	"new key in each attempt": `1 delivered
		1 statement "SELECT refund FROM purchases → 1 row"
		1 effect-with-key "POST /refunds"
		1 worker-crashed
		2 delivered
		2 statement "SELECT refund FROM purchases → 1 row"
		! 2 effect-with-key "POST /refunds"
		2 statement writes=kept "UPDATE purchases SET refund = $1 → UPDATE 1"
		2 acknowledged`,
	"refused insert that is only logged": `1 delivered
		2 delivered
		1 statement "SELECT count(*) FROM seen → 1 row: 0"
		2 statement "SELECT count(*) FROM seen → 1 row: 0"
		> 1 statement writes=kept "INSERT INTO seen VALUES ($1) → INSERT 0 1"
		! 2 statement "INSERT INTO seen VALUES ($1) → error 23505"
		> 1 statement writes=kept "INSERT INTO comments VALUES ($1) → INSERT 0 1"
		> 2 statement writes=kept "INSERT INTO comments VALUES ($1) → INSERT 0 1"
		1 acknowledged
		2 acknowledged
		2 result-beyond "comments: expected (count=1), found (count=2)"`,
	"unlock before the mark": `1 delivered
		1 statement "SET lock:<m1> ? NX → OK"
		1 statement "GET done:<m1> → nil"
		1 effect
		! 1 statement "DEL lock:<m1> → 1"
		2 delivered
		2 statement "SET lock:<m1> ? NX → OK"
		2 statement "GET done:<m1> → nil"
		1 statement "SET done:<m1> ? → OK"
		1 acknowledged
		2 effect
		2 acknowledged`,
	"claim that a second request may have misread": `1 delivered
		> 1 statement writes=kept "INSERT INTO claims VALUES ($1) ON CONFLICT DO NOTHING → INSERT 0 1"
		1 worker-crashed
		2 delivered
		> 2 statement "INSERT INTO claims VALUES ($1) ON CONFLICT DO NOTHING → INSERT 0 0"
		2 statement "SELECT state FROM claims → 1 row"
		2 acknowledged`,
	"transaction beside its watch": `1 delivered
		1 statement connection=1 "WATCH done:<m1> → OK"
		1 statement connection=1 "EXISTS done:<m1> → 0"
		2 delivered
		2 statement connection=3 "WATCH done:<m1> → OK"
		2 statement connection=3 "EXISTS done:<m1> → 0"
		> 2 statement connection=4 "MULTI; INCR points; SET done:<m1> ?; EXEC → OK, QUEUED, QUEUED, 1, OK"
		2 acknowledged
		! 1 statement connection=2 "MULTI; INCR points; SET done:<m1> ?; EXEC → OK, QUEUED, QUEUED, 1, OK"
		1 acknowledged
		1 result-beyond "points: expected (value=1), found (value=2)"`,
	"open transaction that is no claim": `1 delivered
		> 1 statement transaction=1 "INSERT INTO orders SELECT $1 WHERE NOT EXISTS (SELECT FROM orders) → INSERT 0 1"
		1 time-passes "2s"
		2 delivered
		2 waits-for-lock "INSERT"
		1 statement transaction=1 writes=kept "commit → COMMIT"
		1 acknowledged
		! 2 statement transaction=2 "INSERT INTO orders SELECT $1 WHERE NOT EXISTS (SELECT FROM orders) → INSERT 0 1"
		2 statement transaction=2 writes=kept "commit → COMMIT"
		2 acknowledged
		2 result-beyond "orders: expected (count=1), found (count=2)"`,
	"status of a provider": `1 delivered
		! 1 effect-fails "POST /pages"
		1 statement writes=kept "INSERT INTO pages VALUES ($1) → INSERT 0 1"
		1 acknowledged`,
	"lock that stays": `1 delivered
		! 1 statement "SELECT pg_try_advisory_lock($1) → 1 row: true"
		1 effect
		1 acknowledged
		2 delivered
		2 statement "SELECT name FROM customers → 1 row"
		> 2 statement "SELECT pg_try_advisory_lock($1) → 1 row: false"
		2 error "busy"
		2 given-up`,
}

func TestEvidenceIsMarked(t *testing.T) {
	markedLine := regexp.MustCompile(`^ +> +\d+ ms  (?:a b\.go)?:(\d+)`)
	for name, log := range markedLogs {
		lines := strings.Split(strings.ReplaceAll(log, "\t", ""), "\n")
		var want, got []string
		first := ""
		for i, line := range lines {
			if line[0] == '>' || line[0] == '!' {
				want = append(want, strconv.Itoa(i))
			}
			if line[0] == '!' {
				first = fmt.Sprintf("shop/a b.go:%d", i)
			}
		}
		r := judge.Deliveries(logOfLines(t, lines))
		if reason := &r.Reasons[0]; reason.SourceIsGeneral { // it blames no line
			reason.Source, reason.SourceIsGeneral = "", false
		}
		for line := range strings.Lines(r.Explain()) {
			if marked := markedLine.FindStringSubmatch(line); marked != nil {
				got = append(got, marked[1])
			}
		}
		hasLine := strings.Contains(r.Explain(), "Look at "+first+"\n")
		if !slices.Equal(got, want) || r.Reasons[0].Source != first || hasLine != (first != "") {
			t.Errorf("%s: want marks at %q, and to look at %s\n%s", name, want, first, r.Explain())
		}
	}
}

func TestPollsBetweenOtherStepsAreFolded(t *testing.T) {
	for poll, want := range map[string]int{
		`2 statement "GET lock → a value"`: 1,
		`2 statement "INCR tries → 1"`:     4, // a change is no poll
	} {
		r := judge.Deliveries(logOfLines(t, []string{
			`1 delivered`, `1 statement "SET lock ? NX → OK"`, `2 delivered`,
			poll, `1 statement "GET a → nil"`, poll, `1 effect`, poll, `1 statement "DEL lock → 1"`, poll, `1 acknowledged`,
			`2 statement "GET lock → nil"`, `2 effect`, `2 acknowledged`,
		}))
		text := r.Explain()
		isFolded := strings.Contains(text, "has polled 3 more times")
		if n := strings.Count(text, strings.Split(poll, `"`)[1]); n != want || isFolded != (want == 1) || !strings.Contains(text, "GET lock → nil") {
			t.Errorf("%s stands %d times, want %d:\n%s", poll, n, want, text)
		}
	}
}
