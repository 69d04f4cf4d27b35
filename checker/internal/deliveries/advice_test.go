package deliveries_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// recordedAdvice has phrases of the facts and of the remedy for each log in testdata/advice. Those are from runs on real servers.
func recordedAdvice() map[string][2]string {
	return map[string][2]string{
		"other_connection":           {`"INSERT INTO inbox`, "through the transaction"},
		"effect_outside_transaction": {"made it again", "through the transaction"},
		"outbox_through_pool":        {`"INSERT INTO outbox`, "through the transaction"},
		"stranded_row":               {"the relay never sent it", "each row that is not published"},
		"retry_skips_mark":           {"the retry left it out", "whole transaction"},
		"cache_before_work":          {"sent no request", "in memory only after"},
		"mark_before_call":           {"SET done:", "only after its effect"},
		"own_claim_after_retry":      {"met its own write", "only if its work is finished"},
		"conflict_means_duplicate":   {`"MULTI;`, "reason to try again"},
		"lost_update":                {"at once", "lock it before you read it"},
		"duplicate_extends":          {`"UPDATE orders`, "before each write"},
		"no_unique_key":              {"succeeded for the duplicate", "unique key"},
		"unfenced_commit":            {"after its lease", "still yours"},
		"takeover_in_loop":           {"took the message over", "Repeat the condition"},
		"key_without_expiry":         {`"SET lock:`, "its expiry"},
		"stale_failure":              {`"UPDATE dedup.marks`, "still yours"},
		"panic_marks_done":           {"After the panic", "during a panic"},
		"goes_on_after_error":        {"", "End the loop at the error"},
		"commits_after_error":        {"committed its transaction", "Roll back"},
		"implicit_commit":            {`"CREATE TABLE`, "out of the transaction"},
		"commits_all_at_return":      {"and then returned", "also when the loop returns"},
		"commits_last_offset":        {"had just handled", "plus one"},
		"unlocked_row":               {`same row with "SELECT "pay_booking"`, "Lock that row"},
		"retry_without_rollback":     {"which kept both", "Roll back after an error"},
		"retry_after_deadlock":       {`rolled "INSERT IGNORE INTO inbox`, "Roll back after an error"},
		"retry_meets_mark":           {"met its own write", "Roll back after an error"},
		"parks_after_attempts":       {"refused the event", "without a limit"},
		"old_event_overwrites":       {`"INSERT INTO orders`, "compare a version"},
		"takeover_ignores_done":      {"once the lease was over", "refuse a message that is done"},
		"takeover_ignores_lease":     {"succeeded for both", "whose claim is live"},
		"check_before_lock":          {"before its worker had the lock", "Take the lock first"},
		"lock_not_held":              {"had not granted it", "only if the lock is granted"},
		"replay_lacks_user":          {`"SELECT response FROM`, "records of its own user"},
		"consumer_deleted":           {`"XGROUP delconsumer`, "no pending entry"},

		// These logs leave several causes open.
		"upsert_always_changes":      {"got the same reply", ""},
		"table_without_transactions": {"", ""},
		"endless_heartbeat":          {"HandlerLease", ""},
		"failed_job_marked":          {`"UPDATE jobs SET done`, ""},
		"deletes_its_record":         {`"DELETE FROM inbox`, ""},
	}
}

func recordedLog(t *testing.T, name string) *deliverylog.Log {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", "advice", name+".txt"))
	if err != nil {
		t.Fatal(err)
	}
	l, err := deliverylog.Parse(string(text))
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func hasSpecialRemedy(r checker.Reason) bool { return !r.AdviceIsGeneral }

func TestAdviceFitsItsLog(t *testing.T) {
	for name, want := range recordedAdvice() {
		r := judge.Deliveries(recordedLog(t, name))
		if got := r.Reasons[0]; !strings.Contains(got.Shows, want[0]) || !strings.Contains(got.Advice, want[1]) || want[1] == "" && hasSpecialRemedy(got) {
			t.Errorf("%s: want %q\n%s", name, want, r.Explain())
		}
	}
}

func TestRowThatOutlivesRollbackHasNoMark(t *testing.T) {
	if r := judge.Deliveries(recordedLog(t, "table_without_transactions")); strings.Contains(r.Explain(), "[rolled back]") {
		t.Error(r.Explain())
	}
}

// A log of a release says nothing of transactions, so nothing may be claimed of them.
func TestOlderLogGetsNoClaimAboutWrites(t *testing.T) {
	l := recordedLog(t, "other_connection")
	for i := range l.Events {
		l.Events[i].Transaction, l.Events[i].Writes = 0, ""
	}
	r := judge.Deliveries(l)
	if text := r.Explain(); hasSpecialRemedy(r.Reasons[0]) || strings.Contains(text, "[committed") || !strings.Contains(text, "c2: INSERT") {
		t.Error(text)
	}
}

func TestEachPartOfLogIsExplained(t *testing.T) {
	for name := range recordedAdvice() {
		whole := recordedLog(t, name)
		for from := range whole.Events {
			for to := from + 1; to <= min(from+4, len(whole.Events)); to++ {
				l := *whole
				if l.Events = slices.Delete(slices.Clone(whole.Events), from, to); l.Validate() != nil {
					continue
				}
				if r := judge.Deliveries(&l); r.Verdict == checker.Violated && !strings.HasPrefix(r.Explain(), r.Reasons[0].Wrong) {
					t.Fatalf("%s without the events %d to %d:\n%s", name, from, to, r.Explain())
				}
			}
		}
	}
}

func TestAdviceNamesTheRightStatement(t *testing.T) {
	for want, events := range map[string]string{
		`had sent "INSERT INTO inbox`: `1 w1 delivered
			1 w1 statement connection=1 writes=kept "INSERT INTO inbox VALUES ($1) → INSERT 0 1"
			1 w1 statement connection=1 writes=kept "INSERT INTO audit VALUES ($1) → INSERT 0 1"
			1 w1 server-error "INSERT"
			1 w1 error "disk full"
			2 w1 delivered
			2 w1 statement connection=1 "SELECT FROM inbox WHERE id = $1 → 1 row"
			2 w1 acknowledged`,
		`had sent "SET done`: `1 w1 delivered
			1 w1 statement connection=1 "SET done:<m1> ? NX → OK"
			1 w1 statement connection=1 "ZRANGEBYSCORE prices ? ? → a value"
			1 w1 server-error "INCR"
			1 w1 error "out of memory"
			2 w1 delivered
			2 w1 statement connection=1 "SET done:<m1> ? NX → nil"
			2 w1 acknowledged`,
		"scenarios.DeferredWork": `1 w1 delivered
			1 w1 statement connection=1 writes=kept "INSERT INTO jobs VALUES ($1) → INSERT 0 1"
			1 w1 acknowledged`,
	} {
		text, lines := "effectonce deliveries 1\nhandler \"orders\"\nscene \"\"\nadvice \"\"\nseed 1\nlease 500ms\n", strings.Split(events, "\n")
		for i, line := range lines {
			text += fmt.Sprintf("%dms m1 delivery=%s\n", i+1, strings.ReplaceAll(strings.TrimSpace(line), "→", `\u2192`))
		}
		r, err := judge.Text(fmt.Sprintf("%send %d\n", text, len(lines)))
		if err != nil || r.Verdict != checker.Violated || !strings.Contains(r.Reasons[0].Shows, want) {
			t.Errorf("want %q: %v\n%s", want, err, r.Explain())
		}
	}
}

func TestCommitBeforeWatchedWorkGetsItsRemedy(t *testing.T) {
	const lacks = `m1 delivery=0 w0 result-short "orders"; ` + endsPassed
	for events, hasRemedy := range map[string]bool{loopCommits + loopReads: true, loopReads + loopCommits: false} {
		r := judgedLoop(t, loopPublished+events+lacks)
		if got := hasSpecialRemedy(r.Reasons[0]); got != hasRemedy {
			t.Errorf("want a remedy: %t\n%s", hasRemedy, r.Explain())
		}
	}
}
