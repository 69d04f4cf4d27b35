package plan_test

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Kept plans hold these names.
func TestKindOfRequestStays(t *testing.T) {
	const want = "INSERT-8159"
	for _, text := range []string{"INSERT INTO orders (id, total) VALUES ($1, $2)", "insert into orders (total, id) values ($3, $4)"} {
		if got := plan.KindOf("insert", text); got != want {
			t.Errorf("%s is %s, want %s", text, got, want)
		}
	}
	if plan.KindOf("INSERT", "INSERT INTO inbox (id, total) VALUES ($1, $2)") == want {
		t.Error("another table has the same kind")
	}
}

func TestRequestNameIsReadAsPrinted(t *testing.T) {
	const steps = `effectonce plan 1; tier handler; worker w1 zone=0; key k1 "handler" "m1"; w1 deliver k1 fault=crash request=2 sent=`
	for name, isValid := range map[string]bool{
		"COMMIT-3f2a": true, "COMMIT-3f2a/2": true, "COMMIT-3f2a/0": false, "COMMIT-3f2a/x": false, "/2": false, "A'B-3f2a": false,
	} {
		p, err := plan.Parse(steps + name + "; end 1")
		if (err == nil) != isValid || isValid && !strings.Contains(p.Print(), "sent="+name+"\n") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
