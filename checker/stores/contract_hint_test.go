package stores_test

import (
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// Other programs may have used up the connections, so this is no violation.
func TestLimitOfServerIsNoViolation(t *testing.T) {
	const printed = `effectonce history 1
store "by hand"
scenario ""
seed 0
epoch 2024-03-01T12:00:00Z
contract
capabilities
op 1 w1/1 begin "orders" "m-1" now=0s lease=30s call=1 return=2 -> unknown refusal=failed error=%q
end 1
`
	for text, want := range map[string]string{
		"FATAL: sorry, too many clients already (SQLSTATE 53300)": "the server accepted no more connections",
		"ERR max number of clients reached":                       "the server accepted no more connections",
		"syntax error":                                            "",
	} {
		h, err := history.Parse(strings.Replace(printed, "%q", `"`+text+`"`, 1))
		if err != nil {
			t.Fatal(err)
		}
		if r := stores.Check(h); !strings.HasPrefix(r.Limit, want) || (r.Verdict == checker.Violated) != (want == "") {
			t.Errorf("%s: %s, %q, want %q", text, r.Verdict, r.Limit, want)
		}
	}
}

func TestLimitOfServerHidesNoViolation(t *testing.T) {
	h, err := history.Parse(`effectonce history 1
store "by hand"
scenario ""
seed 0
epoch 2024-03-01T12:00:00Z
contract
capabilities
op 1 w1/1 begin "orders" "m-1" now=0s lease=30s call=1 return=2 -> unknown refusal=failed error="Too many connections"
op 2 w2/2 begin "orders" "m-2" now=0s lease=30s call=3 return=4 -> unknown refusal=failed error="syntax error"
end 2
`)
	if err != nil {
		t.Fatal(err)
	}
	r := stores.Check(h)
	if r.Verdict != checker.Violated || len(r.Reasons) != 1 || r.Reasons[0].WrongOperation != 2 {
		t.Errorf("want a violation at the second call only: %s", r.Explain())
	}
}

func TestRepeatIsNamedOnlyIfItExplainsAnswer(t *testing.T) {
	for _, c := range []struct {
		fault string
		state model.State
		want  bool
	}{{"reply-lost", model.Processing, true}, {"reply-lost", model.Done, false}, {"request-lost", model.Processing, false}, {"crash-after", model.Processing, false}} {
		now := model.InstantOf(time.Unix(1e9, 0))
		r := stores.Check(&history.History{
			Epoch: now, Contract: model.Contract{NoTimes: true}, Faults: []history.Fault{{ID: 1, Name: c.fault, Worker: 1, From: 1, To: 2}},
			Operations: []history.Operation{{
				ID: 1, Worker: 1, Handle: 1, Kind: model.Begin, Key: model.Key{Consumer: "orders", ID: "m1"}, Now: now, Lease: time.Minute,
				Call: 1, Return: 2, Fault: 1, Answer: history.Answer{Outcome: model.OK, State: c.state, Attempts: 1},
			}},
		})
		if r.Verdict != checker.Violated || strings.Contains(r.Explain(), "second call") != c.want {
			t.Errorf("%+v:\n%s", c, r.Explain())
		}
	}
}

func TestFactOfTimeIsNamedOnlyIfHistoryPassesWithIt(t *testing.T) {
	now, machine := model.InstantOf(time.Unix(1e9, 5e8)), time.Unix(17e8, 0)
	for want, leaseUntil := range map[string]model.Instant{
		"Contract.Clock":     model.InstantOf(machine.Add(time.Minute)),
		"Contract.Precision": now.Add(time.Minute - time.Second/2),
	} {
		claim := history.Operation{
			ID: 1, Worker: 1, Handle: 1, Kind: model.Begin, Key: model.Key{Consumer: "orders", ID: "m1"}, Now: now, Lease: time.Minute, Call: 1, Return: 2,
			Answer: history.Answer{Outcome: model.OK, Yes: true, State: model.Processing, Attempts: 1, LeaseUntil: leaseUntil},
		}
		h := &history.History{Epoch: now, Operations: []history.Operation{claim}}
		if hint := stores.ContractHint(h, machine); !strings.Contains(hint, want) {
			t.Errorf("got %q, want %s", hint, want)
		}
		falseDone := claim
		falseDone.ID, falseDone.Key.ID, falseDone.Call, falseDone.Return, falseDone.Answer = 2, "m2", 3, 4, history.Answer{Outcome: model.OK, State: model.Done}
		h.Operations = append(h.Operations, falseDone)
		if hint := stores.ContractHint(h, machine); hint != "" {
			t.Errorf("got %q, but the history fails with %s, too", hint, want)
		}
	}
}
