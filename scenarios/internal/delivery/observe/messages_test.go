package observe

import (
	"fmt"
	"strings"
	"testing"
)

func TestIDsGetSameNamesInEveryPlan(t *testing.T) {
	for name, s := range map[string]*Sender{"uuid": {}, "own format": {ID: func(n int64) string { return fmt.Sprint("order-", n) }}} {
		ms, foreign := s.New(3), s.New(1).All[0].ID
		resent := ms.Resend(2)
		text := strings.Join([]string{ms.All[0].ID, ms.All[1].ID, ms.All[2].ID, resent.ID, foreign, string(resent.Body)}, " ")
		if got, want := ms.Anonymous(text), "<m1> <m2> <m3> <m2> "+foreign+` {"customer": "<customer>", "amount": 1}`; got != want {
			t.Errorf("%s: Anonymous = %q, want %q", name, got, want)
		}
		if got := ms.Nameless(ms.All[2].ID); got != "<id>" {
			t.Errorf("%s: Nameless = %q, want <id>", name, got)
		}
		if resent.ID == ms.All[1].ID || ms.Find([]byte(resent.Event)) != 2 || ms.Find([]byte(foreign)) != 0 {
			t.Errorf("%s: resent %s as %s with the event %s; Find must know that event, and skip %s", name, ms.All[1].ID, resent.ID, resent.Event, foreign)
		}
	}
}

func TestAmbiguousIDsAreRefused(t *testing.T) {
	for _, c := range []struct {
		name    string
		id      func(int64) string
		refused bool
	}{
		{"whole number", func(n int64) string { return fmt.Sprint(n) }, false},
		{"last digits", func(n int64) string { return fmt.Sprint(n % 100) }, true},
		{"constant", func(int64) string { return "always the same" }, true},
	} {
		if err := (&Sender{ID: c.id}).Check(); (err != nil) != c.refused {
			t.Errorf("%s: Check = %v, want an error: %t", c.name, err, c.refused)
		}
	}
}
