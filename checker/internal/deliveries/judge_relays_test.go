package deliveries_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker/judge"
)

func TestRelayGuarantees(t *testing.T) {
	begin := func(m int, key string) string { return fmt.Sprintf("m%d delivery=1 w2 delivered %q; ", m, key) }
	commit := func(m int) string { return fmt.Sprintf("m%d delivery=1 w2 event-committed; ", m) }
	at := func(m int, place, topic string) string {
		return fmt.Sprintf("m%d delivery=0 w0 ends-published %s %q; ", m, place, topic)
	}
	as := func(id string) string { return fmt.Sprintf(`m1 delivery=0 w0 published-as "id=%s"; `, id) }
	const stalled = `m1 delivery=0 w0 loop-stalled "1s"; `
	one := begin(1, "a") + commit(1)
	two, swapped := one+begin(2, "a")+commit(2), at(2, "0/0", "t")+at(1, "0/1", "t")
	for name, c := range map[string]struct{ steps, want string }{
		"rolled back":             {begin(1, "a"), ""},
		"rolled back, published":  {begin(1, "a") + at(1, "0/0", "t"), "PHANTOM"},
		"never published":         {one + stalled, "MISSING"},
		"published late":          {one + stalled + at(1, "0/0", "t"), "STUCK"},
		"duplicate":               {one + at(1, "0/0", "t") + as("x") + at(1, "0/1", "t") + as("x"), ""},
		"new id":                  {one + at(1, "0/0", "t") + as("x") + at(1, "0/1", "t") + as("y"), "NEW ID"},
		"one id for each topic":   {one + at(1, "0/0", "t") + as("x") + at(1, "0/0", "u") + as("y"), ""},
		"swapped":                 {two + swapped, "OUT OF ORDER"},
		"swapped, another key":    {one + begin(2, "b") + commit(2) + swapped, ""},
		"swapped, overlapping":    {begin(1, "a") + begin(2, "a") + commit(1) + commit(2) + swapped, ""},
		"late duplicate":          {two + at(1, "0/0", "t") + at(2, "0/1", "t") + at(1, "0/2", "t"), ""},
		"one key, two partitions": {two + at(1, "0/0", "t") + at(2, "1/0", "t"), "OUT OF ORDER"},
	} {
		steps := strings.Split("m0 delivery=0 w0 relay-tested; "+c.steps+"m0 delivery=0 w0 keeps-order", "; ")
		const log = "effectonce deliveries 1\nhandler \"h\"\nscene \"it rained\"\nadvice \"\"\nseed 1\nlease 0s\n0s %s\nend %d\n"
		r, err := judge.Text(fmt.Sprintf(log, strings.Join(steps, "\n0s "), len(steps)))
		got := ""
		if len(r.Reasons) > 0 {
			got, _, _ = strings.Cut(r.Explain(), ":")
		}
		if err != nil || got != c.want {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
}
