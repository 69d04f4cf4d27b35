package deliveries_test

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// pictureOf returns the steps of a log's failure on one line.
func pictureOf(l *deliverylog.Log) string {
	r := judge.Deliveries(l)
	_, picture, _ := strings.Cut(r.Explain(), "\n\n")
	picture, _, _ = strings.Cut(picture, "\n\n")
	return strings.Join(strings.Fields(picture), " ")
}

func TestStatementIsSpelledOutOnce(t *testing.T) {
	picture := pictureOf(recordedLog(t, "old_event_overwrites"))
	if strings.Count(picture, "excluded.status") != 1 || strings.Count(picture, "INSERT INTO orders … → INSERT 0 1") != 2 {
		t.Error(picture)
	}
}

func TestNamesakesSayWhereTheyAreSpelledOut(t *testing.T) {
	l := recordedLog(t, "old_event_overwrites")
	replacing("INSERT INTO inbox (id)", "INSERT INTO orders (id, status, updated_at)")(l)
	picture := pictureOf(l)
	if !strings.Contains(picture, "INSERT INTO orders … (as at 22 ms)") || !strings.Contains(picture, "INSERT INTO orders … (as at 26 ms)") {
		t.Error(picture)
	}
}

func TestStoryEndsWithItsViolation(t *testing.T) {
	l := recordedLog(t, "replay_lacks_user")
	deliveries := strings.Count(l.Print(), " delivered")
	if picture := pictureOf(l); deliveries <= 2 || strings.Count(picture, "receives") != 2 {
		t.Errorf("of %d deliveries, want the first two: %s", deliveries, picture)
	}
}

func TestEachLineHasItsFile(t *testing.T) {
	l := recordedLog(t, "check_before_lock")
	if picture := pictureOf(l); !strings.Contains(picture, "(lines of handler.go)") || strings.Contains(picture, "handler.go:") {
		t.Errorf("one file: %s", picture)
	}
	for i, e := range l.Events {
		if strings.Contains(e.Detail, "GET_LOCK") {
			l.Events[i].Source = "shop/lock.go:9"
		}
	}
	if picture := pictureOf(l); strings.Contains(picture, " :") || !strings.Contains(picture, "lock.go:9") {
		t.Errorf("two files: %s", picture)
	}
}
