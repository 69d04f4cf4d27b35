package observe

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"uuid"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
)

func cell(message int, value string) table {
	return table{watch: "orders", message: message, Rows: adapters.Rows{Columns: []string{"n"}, Values: [][]string{{value}}}}
}

// counts is the result of a query that counts the orders of each of n messages, after these effects.
func counts(n int, effects []int) (r Result) {
	for k := 1; k <= n; k++ {
		others := slices.DeleteFunc(slices.Clone(effects), func(of int) bool { return of == k })
		r = append(r, cell(k, strconv.Itoa(len(effects)-len(others))))
	}
	return r
}

// balance is the result of a query about all messages. Each effect takes 10, so a duplicate makes the number smaller.
func balance(_ int, effects []int) Result { return Result{cell(0, strconv.Itoa(100-10*len(effects)))} }

func learn(t *testing.T, query func(int, []int) Result) (*Oracle, error) {
	o := &Oracle{Restores: true, Clean: func(_ context.Context, n int, order []int, _ time.Duration) (Result, error) {
		return query(n, order), nil
	}}
	return o, o.Learn(t.Context(), "test")
}

func TestOracleJudgesResults(t *testing.T) {
	for _, c := range []struct {
		name         string
		effects, due []int
		want         deliverylog.Step
	}{
		{"each once", []int{2, 1}, []int{1, 2}, deliverylog.ResultMatches},
		{"optional effect missing", []int{1}, []int{1}, deliverylog.ResultMatches},
		{"optional effect present", []int{1, 2}, []int{1}, deliverylog.ResultMatches},
		{"lost", []int{1}, []int{1, 2}, deliverylog.ResultShort},
		{"duplicate", []int{1, 2, 2}, []int{1, 2}, deliverylog.ResultBeyond},
	} {
		for name, query := range map[string]func(int, []int) Result{"counts": counts, "balance": balance} {
			t.Run(c.name+"/"+name, func(t *testing.T) {
				o, err := learn(t, query)
				if err != nil {
					t.Fatal(err)
				}
				events, right, err := o.Judge(t.Context(), query(2, c.effects), 2, c.due, Timeline{})
				if err != nil || len(events) == 0 || events[len(events)-1].What != c.want || right != (c.want == deliverylog.ResultMatches) {
					t.Errorf("Judge = %v, %t, %v, want %s last", events, right, err, c.want)
				}
				if e, err := o.JudgeTotal(t.Context(), query(2, c.effects), 2, len(c.due), 2, Timeline{}); err != nil || e.What != c.want {
					t.Errorf("JudgeTotal = %v, %v, want %s", e, err, c.want)
				}
				if is, err := o.IsPerMessage(t.Context()); err != nil || is != (name == "counts") {
					t.Errorf("IsPerMessage = %t, %v", is, err)
				}
			})
		}
	}
}

func TestFindingNamesMessageAndValues(t *testing.T) {
	o, err := learn(t, counts)
	if err != nil {
		t.Fatal(err)
	}
	events, _, err := o.Judge(t.Context(), counts(2, []int{1, 2, 2}), 2, []int{1, 2}, Timeline{})
	const want = "orders: expected (n=1), found (n=2)"
	if err != nil || !slices.ContainsFunc(events, func(e deliverylog.Event) bool { return e.Message == 2 && e.Detail == want }) {
		t.Errorf("Judge = %v, %v, want %q for message 2", events, err, want)
	}
}

func TestBlindWatchIsRefused(t *testing.T) {
	_, err := learn(t, func(n int, _ []int) Result { return counts(n, nil) })
	if err == nil || !strings.Contains(err.Error(), "sees no change") {
		t.Errorf("Learn = %v, want an error about a watch that sees no change", err)
	}
}

func TestMaskHidesGeneratedValues(t *testing.T) {
	inStream := strconv.FormatInt(time.Now().UnixMilli(), 10) + "-1"
	ago := func(d time.Duration) string { return time.Now().Add(-d).Format(time.RFC3339) }
	for _, c := range []struct {
		name string
		runs [3]string
		want string // empty: the column is refused
	}{
		{"constant", [3]string{"7", "7", "7"}, "7"},
		{"sequence", [3]string{"7", "8", "9"}, "<serial>"},
		{"random number", [3]string{"7", "9", "8"}, ""},
		{"uuid", [3]string{"pay " + uuid.NewV4().String(), "pay " + uuid.NewV4().String(), "pay " + uuid.NewV4().String()}, "pay <uuid>"},
		{"time", [3]string{ago(time.Minute), ago(time.Second), ago(0)}, "<time>"},
		{"other id", [3]string{"subscription pay_aB3dE5gH7j", "subscription pay_kL9mN1pQ3r", "subscription pay_sT5uV7wX9y"}, "subscription <generated>"},
		{"random fraction", [3]string{"0.123456789012345", "0.923456789012341", "0.523456789012342"}, ""},
		{"fixed date", [3]string{"2020-02-01", "2020-02-01", "2020-02-01"}, "2020-02-01"},
		{"id in a stream", [3]string{inStream, inStream, inStream}, "<time>"},
		{"random text", [3]string{"a", "b", "c"}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			runs := [3]Result{{cell(1, c.runs[0])}, {cell(1, c.runs[1])}, {cell(1, c.runs[2])}}
			m, err := learnMask(runs, nil)
			if (err != nil) != (c.want == "") {
				t.Fatalf("learned %q with the error %v, want the value %q", m, err, c.want)
			}
			got, want := m.apply(Result{cell(1, c.runs[0]), cell(2, "NULL")}), Result{cell(1, c.want), cell(2, "NULL")}
			if err == nil && !got.Equal(want) {
				t.Errorf("masked %v, want %v", got, want)
			}
		})
	}
}
