package deliveries_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// longLog repeats the steps of one message, in which # stands for its number.
func longLog(b *testing.B, first, each string, messages int) *deliverylog.Log {
	var text strings.Builder
	text.WriteString("effectonce deliveries 1\nhandler \"h\"\nscene \"s\"\nadvice \"\"\nseed 1\nlease 1h\n")
	lines := 0
	add := func(steps string) {
		for _, step := range strings.FieldsFunc(steps, func(r rune) bool { return r == ';' }) {
			lines++
			fmt.Fprintf(&text, "%dus %s\n", lines, step)
		}
	}
	add(first)
	for k := 1; k <= messages; k++ {
		add(strings.ReplaceAll(each, "#", strconv.Itoa(k)))
	}
	l, err := deliverylog.Parse(fmt.Sprintf("%send %d\n", text.String(), lines))
	if err != nil {
		b.Fatal(err)
	}
	return l
}

// stepsBy returns a function that writes steps of one delivery.
func stepsBy(delivery string) func(steps ...string) string {
	return func(steps ...string) string { return delivery + " " + strings.Join(steps, ";"+delivery+" ") + ";" }
}

// The time for each message should be the same at both sizes. The greater one is the limit of the format.
func BenchmarkJudgeDeliveries(b *testing.B) {
	first, second, other := stepsBy("m# delivery=1 w1"), stepsBy("m# delivery=2 w1"), stepsBy("m# delivery=2 w2")
	worker, message, same := stepsBy("m0 delivery=0 w1"), stepsBy("m# delivery=0 w1"), stepsBy("m1 delivery=# w1")
	const insert = `statement connection=# transaction=# "INSERT INTO t → OK, 1 row"`
	loop, relay := worker("loop-started", "keeps-order"), worker("relay-tested", "keeps-order")
	read, commit := message("published 0/#")+first("delivered"), message(string(deliverylog.OffsetCommitted)+" 0/#")
	written := first("delivered", insert, "event-committed")
	for _, c := range []struct {
		name, first, each string
		want              checker.Verdict
	}{
		{"handler/pass", "", first("delivered", "effect", "acknowledged"), checker.Pass},
		{"handler/faults", "", first("delivered", "request-lost", "retried", "effect", "server-crashed", "time-passes") +
			other("delivered", "effect", "acknowledged"), checker.Pass},
		{"handler/excused", "", first("delivered", "acknowledged", "server-lost-data"), checker.Pass},
		{"handler/lost", "", first("delivered", insert, "acknowledged"), checker.Violated},
		{"handler/doubled", "", first("delivered", insert, "effect", "effect", "worker-crashed"), checker.Violated},
		{"handler/duplicates", stepsBy("m1 delivery=999999 w1")("delivered", "effect", "acknowledged"),
			same("delivered", "acknowledged"), checker.Pass},
		{"handler/repeats", "", same("delivered", "effect", "acknowledged"), checker.Violated},
		{"loop/pass", loop, read + first("effect") + commit, checker.Pass},
		{"loop/faults", loop, read + first("effect", "reply-lost", "network-broken") + other("delivered", "effect"), checker.Pass},
		{"loop/lost", loop, read + commit + message("ends-passed 0/#", "result-short"), checker.Violated},
		{"loop/stops", loop + worker("stops-cleanly", "may-repeat"), read + first("effect", "context-ended") +
			worker("loop-returned", "loop-started") + second("delivered", "effect") + commit, checker.Violated},
		{"relay/pass", relay, written + message("ends-published 0/#"), checker.Pass},
		{"relay/lost", relay, written + message(string(deliverylog.LoopStalled)), checker.Violated},
	} {
		for _, messages := range []int{10_000, 100_000} {
			b.Run(fmt.Sprint(c.name, "/", messages), func(b *testing.B) {
				l := longLog(b, c.first, c.each, messages)
				for b.Loop() {
					r := judge.Deliveries(l)
					text := r.Explain()
					if r.Verdict != c.want {
						b.Fatal(text)
					}
				}
				b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*messages), "µs/message")
			})
		}
	}
}
