package browsertest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/model/history"
)

// golden judges one of the checker's golden histories.
func golden(t *testing.T, name string) *checker.Report {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "stores", "testdata", name+".txt"))
	if err != nil {
		t.Fatal(err)
	}
	_, history, _ := strings.Cut("\n"+string(text), "\neffectonce history ")
	history, _, _ = strings.Cut(history, "----\n")
	return judged(t, "effectonce history "+history)
}

func judged(t *testing.T, text string) *checker.Report {
	t.Helper()
	h, err := history.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	r := stores.Check(h)
	r.Test, r.History = "TestShop", text
	r.Plan, r.RunAgain = "effectonce plan 1\nend 0\n", "env EFFECTONCE_PLAN='effectonce plan 1; end 0' go test -run '^TestShop$' ."
	return &r
}

// staleOwner is a report in which a worker completes a message that it had lost.
func staleOwner(t *testing.T) *checker.Report {
	return golden(t, "stale_commit_and_the_owners_commit_both_wrote")
}

// withID is staleOwner with another message id.
func withID(t *testing.T, id string) *checker.Report {
	return judged(t, strings.ReplaceAll(staleOwner(t).History, `"m-1"`, fmt.Sprintf("%+q", id)))
}

// doubled is the report of a handler that repeats its effect.
func doubled(t *testing.T) *checker.Report {
	return ofDeliveries(t, `effectonce deliveries 1
handler "payments"
scene "two workers received the message at once"
advice "Claim the message before the work."
seed 1
lease 500ms
1ms m1 delivery=1 w1 delivered
2ms m1 delivery=1 w1 stands-before-effect
3ms m1 delivery=2 w2 delivered
4ms m1 delivery=2 w2 effect
5ms m1 delivery=2 w2 acknowledged
6ms m1 delivery=1 w1 continues
7ms m1 delivery=1 w1 effect
8ms m1 delivery=1 w1 acknowledged
end 8
`)
}

// lost is the report of a loop that goes on after an error.
func lost(t *testing.T) *checker.Report {
	return ofDeliveries(t, `effectonce deliveries 1
handler "payments"
scene "the handler failed at a message"
advice ""
seed 1
lease 500ms
0s m1 delivery=0 w0 published 0/1 "customer"
0s m2 delivery=0 w0 published 0/2 "customer"
1ms m0 delivery=0 w1 loop-started
2ms m1 delivery=1 w1 delivered
3ms m1 delivery=1 w1 effect-fails
4ms m2 delivery=1 w1 delivered
5ms m2 delivery=1 w1 effect
6ms m1 delivery=0 w1 offset-committed 0/2
6ms m2 delivery=0 w1 offset-committed 0/2
9ms m1 delivery=0 w0 ends-passed 0/1
end 10
`)
}

// recorded is the report of a real failure, whose log is in the page's testdata.
func recorded(t *testing.T, name string) *checker.Report {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "testdata", name+".txt"))
	if err != nil {
		t.Fatal(err)
	}
	return ofDeliveries(t, string(text))
}

func ofDeliveries(t *testing.T, log string) *checker.Report {
	t.Helper()
	l, err := deliverylog.Parse(log)
	if err != nil {
		t.Fatal(err)
	}
	r := judge.Deliveries(l)
	return &r
}

// long is a report about many calls of four workers. In their midst, a worker completes a message that it had lost.
func long(t *testing.T, calls int) *checker.Report {
	t.Helper()
	h := &history.History{Store: "shop", Epoch: model.InstantOf(time.Date(2024, 3, 1, 12, 0, 0, 0, time.UTC)), LedgerRead: 1 << 40}
	now, moment := time.Duration(0), int64(0)
	add := func(worker int, kind model.Kind, message string, claim, attempts int) int {
		o := history.Operation{
			ID: len(h.Operations) + 1, Worker: worker, Handle: worker, Kind: kind, Key: model.Key{Consumer: "orders", ID: message}, Now: h.Epoch.Add(now),
			Call: moment + 1, Return: moment + 2, Claim: claim, Answer: history.Answer{Outcome: model.OK},
		}
		moment += 2
		if kind == model.Begin {
			o.Lease = 30 * time.Second
			o.Answer = history.Answer{Outcome: model.OK, Yes: true, State: model.Processing, Attempts: attempts, LeaseUntil: o.Now.Add(o.Lease), UpdatedAt: o.Now, Token: fmt.Sprint(o.ID)}
		} else {
			o.Effect = model.Effect{ID: fmt.Sprint("e", o.ID), Account: "account", Amount: 1}
			h.Effects = append(h.Effects, history.EffectRow{Key: o.Key, Effect: o.Effect})
		}
		h.Operations = append(h.Operations, o)
		return o.ID
	}
	for i := 0; len(h.Operations) < calls; i++ {
		if i == calls/8 {
			first := add(1, model.Begin, "lost", 0, 1)
			now += 31 * time.Second
			second := add(2, model.Begin, "lost", 0, 2)
			add(1, model.CommitEffect, "lost", first, 0)
			add(2, model.CommitEffect, "lost", second, 0)
		}
		worker, message := i%4+1, fmt.Sprint("order-", i)
		claim := add(worker, model.Begin, message, 0, 1)
		now += time.Duration(i%7) * time.Second
		add(worker, model.CommitEffect, message, claim, 0)
	}
	return judged(t, h.Print())
}
