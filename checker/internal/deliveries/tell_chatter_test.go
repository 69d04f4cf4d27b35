package deliveries_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// lostAfter is the stored log of a message that is lost after these steps. A step that begins with a capital is a
// statement, and "job" begins a job for the rest.
func lostAfter(t *testing.T, steps ...string) *deliverylog.Log {
	t.Helper()
	lines, delivery := []string{"0s m1 delivery=1 w1 delivered"}, 1
	for _, step := range steps {
		if step == "job" {
			lines = append(lines, "0s m1 delivery=1 w1 acknowledged")
			step, delivery = "job-begins", 1001
		} else if statement, inTransaction := strings.CutPrefix(step, "tx: "); inTransaction {
			step = fmt.Sprintf("statement transaction=1 %+q", statement)
		} else if step[0] < 'a' {
			step = fmt.Sprintf("statement %+q", step)
		}
		lines = append(lines, fmt.Sprintf("0s m1 delivery=%d w1 %s", delivery, step))
	}
	if delivery == 1 {
		lines = append(lines, "0s m1 delivery=1 w1 acknowledged")
	}
	const head = "effectonce deliveries 1\nhandler \"h\"\nscene \"it ran\"\nadvice \"\"\nseed 1\nlease 1s\n"
	l, err := deliverylog.Parse(fmt.Sprintf("%s%s\nend %d\n", head, strings.Join(lines, "\n"), len(lines)))
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestChatterIsFolded(t *testing.T) {
	const ping, hello, insert = "PING → PONG", "HELLO 3 → a value", "INSERT INTO inbox VALUES (?) → INSERT 0 1"
	const beat, set = "MULTI; EXPIRE worker:a ?; HSET worker:a ? ?; EXEC → OK, QUEUED", "SET TIME ZONE ? → SET"
	for name, c := range map[string]struct {
		steps  []string
		folded int
	}{
		"Postgres": {[]string{set, "SHOW server_version → 1 row", "SELECT t.oid FROM pg_type t → 0 rows", insert}, 3},
		"MySQL":    {[]string{"SET NAMES ? → OK, 0 rows affected", "SELECT VERSION(), @@sql_mode → 1 row", insert}, 2},
		"Redis":    {[]string{hello, "CLIENT SETINFO ? ? → OK", "SELECT 3 → OK", ping}, 4},
		"a job":    {[]string{"job", "LPOP queue → a value", beat, "EXISTS suspended → 0", "GET job:<m1> → nil"}, 2},

		"transaction of a driver": {[]string{"tx: BEGIN → BEGIN", "tx: select version() → 1 row", "tx: ROLLBACK → ROLLBACK"}, 3},
		"transaction with work":   {[]string{"tx: BEGIN → BEGIN", "tx: " + set, "tx: " + set, "tx: " + insert}, 2},
		"empty transaction":       {[]string{"tx: BEGIN → BEGIN", "tx: COMMIT → COMMIT"}, 0},

		"single":            {[]string{ping, insert, hello}, 0},
		"hit by a fault":    {[]string{hello, ping, `reply-lost "PING"`}, 0},
		"held back":         {[]string{"request-late", "continues", hello, ping}, 0},
		"waits for a lock":  {[]string{set, "SELECT oid FROM pg_class → 1 row", `waits-for-lock "SELECT"`}, 0},
		"failed":            {[]string{hello, "PING → error LOADING"}, 0},
		"names the message": {[]string{"job", beat, "EXPIRE job:<m1> ? → 1"}, 0},
		"isolation":         {[]string{set, "SET SESSION TRANSACTION ISOLATION LEVEL SERIALIZABLE → SET"}, 0},
		"lock":              {[]string{set, "SELECT pg_advisory_lock(?) → 1 row"}, 0},
		"outside a job":     {[]string{"SET state ? → OK", "SET state ?; EXPIRE state ? → OK, 1"}, 0},
		"check and mark":    {[]string{"job", "SISMEMBER seen ? → 0", beat, "SADD seen ? → 1"}, 0},
		"claim":             {[]string{"job", beat, "SET lock ? NX → OK"}, 0},
		"counter":           {[]string{"job", beat, "INCRBY balance ? → 5"}, 0},
		"aborted":           {[]string{ping, "EXEC → nil"}, 0},
	} {
		l := lostAfter(t, c.steps...)
		r := judge.Deliveries(l)
		text := r.Explain()
		if r.Verdict != checker.Violated {
			t.Fatalf("%s: %s", name, text)
		}
		hasFold := strings.Contains(text, fmt.Sprintf("… %d statements left out", c.folded))
		if c.folded > 0 && !hasFold || c.folded == 0 && strings.Contains(text, "left out") {
			t.Errorf("%s: want %d statements folded:\n%s", name, c.folded, text)
		}
		statements := strings.Count(l.Print(), " statement ")
		if shown := strings.Count(text, " → ") + strings.Count(text, ": BEGIN\n") + strings.Count(text, ": COMMIT\n"); shown != statements-c.folded {
			t.Errorf("%s: %d of %d statements are shown:\n%s", name, shown, statements, text)
		}
		onPage := 0
		for _, e := range checker.TellStory(l, &r.Reasons[0]) {
			if e.What == deliverylog.Statement {
				onPage++
			}
		}
		if onPage != statements {
			t.Errorf("%s: the page gets %d of %d statements", name, onPage, statements)
		}
	}
}

func TestRepeatedValuesAreCounted(t *testing.T) {
	r := judge.Deliveries(lostAfter(t,
		"HSET job:<m1> ? ? ? ? ? ? → 3", "HGETALL job:<m1> → a value, a value, a value, a value, 1", "HSET job:<m1> ? ? → 0"))
	for _, want := range []string{"HSET job:<m1> ? ×6 → 3", "→ a value ×4, 1", "HSET job:<m1> ? ? → 0"} {
		if !strings.Contains(r.Explain(), want) {
			t.Errorf("want %q:\n%s", want, r.Explain())
		}
	}
}
