package deliveries_test

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model/deliverylog"
)

func TestWritesAreKeptOrRolledBack(t *testing.T) {
	in := func(text string, writes deliverylog.Writes) deliverylog.Event {
		return deliverylog.Event{What: deliverylog.Statement, Detail: text, Connection: 1, Transaction: 1, Writes: writes}
	}
	insert, commit, crash := in("INSERT INTO a VALUES (?) → INSERT 0 1", ""), in("COMMIT → COMMIT", deliverylog.Kept), deliverylog.Event{What: deliverylog.WorkerCrashed}
	savepoint, back := in("SAVEPOINT ? → SAVEPOINT", ""), in("ROLLBACK TO SAVEPOINT ? → ROLLBACK", "")
	const unknown, kept, undone = "", "kept", "rolled back"
	for name, c := range map[string]struct {
		events []deliverylog.Event
		want   []string // for each insert
	}{
		"commit":                {[]deliverylog.Event{insert, commit}, []string{kept}},
		"rollback":              {[]deliverylog.Event{insert, in("COMMIT → ROLLBACK", deliverylog.RolledBack)}, []string{undone}},
		"crash":                 {[]deliverylog.Event{insert, crash}, []string{undone}},
		"no end":                {[]deliverylog.Event{insert}, []string{unknown}},
		"commit beside a crash": {[]deliverylog.Event{insert, crash, commit}, []string{kept}},
		"unanswered commit":     {[]deliverylog.Event{insert, in("COMMIT → no reply", ""), crash}, []string{unknown}},
		"savepoint":             {[]deliverylog.Event{insert, savepoint, insert, back, insert, commit}, []string{kept, undone, kept}},
		"one of two savepoints": {[]deliverylog.Event{savepoint, insert, savepoint, insert, back, commit}, []string{unknown, undone}},
		"deadlock of MySQL":     {[]deliverylog.Event{insert, in("UPDATE a SET n = ? → error 1213: Deadlock found", ""), commit}, []string{undone}},
	} {
		l := &deliverylog.Log{Events: append([]deliverylog.Event{{What: deliverylog.Delivered}}, c.events...)}
		for i := range l.Events {
			l.Events[i].Message, l.Events[i].Delivery, l.Events[i].Worker = 1, 1, 1
		}
		var got []string
		for _, e := range checker.TellDeliveries(l) {
			if e.Detail == insert.Detail {
				got = append(got, e.Remark)
			} else if e.Remark != "" {
				t.Errorf("%s: %q has a remark", name, e.Line())
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestEqualRetriesAreFolded(t *testing.T) {
	r := judge.Deliveries(recordedLog(t, "key_without_expiry"))
	if text := r.Explain(); strings.Count(text, "receives the message") > 3 || !strings.Contains(text, "more time") || !strings.Contains(text, "a reply is lost") {
		t.Error(text)
	}
}

// Two workers that do the same at once are the mistake, and no retry.
func TestRaceIsNotFolded(t *testing.T) {
	r := judge.Deliveries(recordedLog(t, "takeover_in_loop"))
	if text := r.Explain(); strings.Contains(text, "more time") || strings.Count(text, "acknowledges the message") != 2 {
		t.Error(text)
	}
}

func TestPictureUsesItsWidth(t *testing.T) {
	for name := range recordedAdvice() {
		r := judge.Deliveries(recordedLog(t, name))
		_, picture, _ := strings.Cut(r.Explain(), "\n")
		for line := range strings.Lines(picture) {
			if utf8.RuneCountInString(line) > 121 && strings.Count(strings.TrimSpace(line), " ") > 0 {
				t.Errorf("%s: too long: %s", name, line)
			}
		}
		if name == "other_connection" && !strings.Contains(picture, "c2: INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING → INSERT 0 1") {
			t.Error(picture)
		}
	}
}

func TestJobIsNamedOnlyAfterItsOwnMessage(t *testing.T) {
	for want, second := range map[string]deliverylog.Event{
		"in the background, a job for message m1":        {What: deliverylog.Delivered, Message: 2, Delivery: 1, Worker: 1},
		"in the background, a job for one of the events": {What: deliverylog.OfKind, Detail: "created", Message: 1, Delivery: 1, Worker: 1},
	} {
		told := checker.TellDeliveries(&deliverylog.Log{Events: []deliverylog.Event{
			{What: deliverylog.Delivered, Message: 1, Delivery: 1, Worker: 1}, second, {What: deliverylog.JobBegins, Message: 1, Delivery: 1001, Worker: 1},
			{What: deliverylog.EffectApplied, Message: 1, Delivery: 1001, Worker: 1},
		}})
		if told[2].Text != want {
			t.Errorf("%q, want %q", told[2].Text, want)
		}
	}
}

func TestFurtherSituationsOfOldReportAreShown(t *testing.T) {
	r := judge.Deliveries(logOfLines(t, []string{"1 delivered", "1 acknowledged"}))
	r.Also = []string{"lost when a", "doubled when b"}
	const want = "It also fails: lost when a\n   It also fails: doubled when b\n"
	if text := r.Explain(); !strings.HasSuffix(text, want) {
		t.Errorf("want %q at the end of:\n%s", want, text)
	}
}

func TestSetUpOfAQueueIsNoJob(t *testing.T) {
	for statement, want := range map[string]bool{
		`"XGROUP CREATE jobs workers → error BUSYGROUP"`: false,
		`"LPOP jobs → a value"`:                          true,
	} {
		r := judge.Deliveries(logOfLines(t, []string{"1 delivered", "1 acknowledged", "2 job-begins", "2 statement " + statement}))
		if text := r.Explain(); strings.Contains(text, "a job for the message") != want {
			t.Errorf("is %s a job? want %v:\n%s", statement, want, text)
		}
	}
}
