package stores_test

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// A Judge reuses its buffers. The result for one history must not depend on the histories before it.
func TestReusedJudgeGivesSameResult(t *testing.T) {
	testlevel.CI(t, "it judges many random histories")
	var histories []*history.History
	var want []checker.Report
	for _, g := range goldens(t) {
		histories = append(histories, g.parse(t))
	}
	for seed := range historyCount(300) {
		h := simulate(seed, 30, seed%2 == 0)
		if changeAnswer(h, rand.New(rand.NewPCG(seed, 1)), nil); h.Validate() == nil {
			histories = append(histories, h)
		}
	}
	for _, h := range histories {
		want = append(want, stores.Check(h))
	}
	rnd := rand.New(rand.NewPCG(1, 1))
	var judge stores.Judge
	for range 3 {
		for _, i := range rnd.Perm(len(histories)) {
			if got := judge.Report(histories[i], judge.Judge(histories[i])); !reflect.DeepEqual(got, want[i]) {
				t.Fatalf("reused judge:\n%s%+v\nnew judge:\n%s%+v\nhistory:\n%s", got.Explain(), got, want[i].Explain(), want[i], histories[i].Print())
			}
		}
	}
}

// slowHistory returns a history that takes too long to check, because this many claims of one key overlap.
func slowHistory(calls int) *history.History {
	h := &history.History{Store: "slow", Epoch: epoch, Faults: []history.Fault{{ID: 1, Name: "reply-lost", From: 1}}}
	for i := range calls {
		o := history.Operation{ID: i + 1, Worker: i + 1, Handle: i + 1, Kind: model.Begin, Call: int64(i + 1), Fault: 1}
		o.Key = model.Key{Consumer: "orders", ID: "m-1"}
		o.Now, o.Lease = epoch.Add(time.Duration(calls-i)*time.Second), time.Duration(1+i%3)*time.Second
		h.Operations = append(h.Operations, o)
	}
	impossible := h.Operations[0]
	impossible.ID, impossible.Call, impossible.Return, impossible.Fault = calls+1, int64(calls+1), int64(calls+2), 0
	impossible.Answer = history.Answer{Outcome: model.OK, State: model.Done, Attempts: 1}
	h.Operations = append(h.Operations, impossible)
	return h
}

func TestTimeoutIsUndecided(t *testing.T) {
	judge := stores.Judge{Timeout: 50 * time.Millisecond}
	h := slowHistory(40)
	began := time.Now()
	j := judge.Judge(h)
	if j.Verdict != checker.Undecided || j.Reason != nil {
		t.Fatalf("verdict %s, reason %+v; want undecided without a reason", j.Verdict, j.Reason)
	}
	if took := time.Since(began); took > 10*time.Second {
		t.Errorf("took %v with a timeout of 50ms", took)
	}
	r := judge.Report(h, j)
	first, _, _ := strings.Cut(r.Explain(), "\n")
	for _, want := range []string{"UNDECIDED (not a violation)", `"orders"/"m-1"`, "41 overlapping operations", "raise Judge.Timeout"} {
		if !strings.Contains(first, want) {
			t.Errorf("%q does not contain %q", first, want)
		}
	}
	if after := judge.Judge(simulate(1, 20, true)); after.Verdict != checker.Pass {
		t.Errorf("the next history, a correct one: %s, want pass", after.Verdict)
	}
}

// If calls do not overlap, the sequential check decides, even if porcupine runs into its timeout.
func TestSequentialCheckNeedsNoPorcupine(t *testing.T) {
	judge := stores.Judge{CheckTwice: true}
	if j := judge.Judge(slowSequentialHistory(25)); j.Verdict != checker.Violated || j.Reason.WrongOperation != 26 {
		t.Errorf("%s %s %+v, want a violation at #26", j.Verdict, j.Limit, j.Reason)
	}
}

// A server that stays broken, such as one with a full disk, leaves each claim of a long plan unknown.
func TestLongSeriesOfUnknownClaimsIsUndecided(t *testing.T) {
	h := slowSequentialHistory(300)
	var judge stores.Judge
	if j := judge.Judge(h); j.Verdict != checker.Undecided || !strings.Contains(j.Limit, "unknown outcome") {
		t.Errorf("%s %q, want undecided for the unknown outcomes", j.Verdict, j.Limit)
	}
	if steps := judge.FollowRecords(h); len(steps) == 0 || len(steps) == len(h.Operations) {
		t.Errorf("the record has %d steps, want only the first ones", len(steps))
	}
}

// Porcupine may also run into its timeout while it looks for the first wrong call. Each try needs the whole time again, because
// many calls come after that one.
func TestPorcupineDisagreesOnlyIfItHadTime(t *testing.T) {
	const wrong = 9
	h := slowSequentialHistory(wrong - 1)
	for last := h.Operations[wrong-1]; len(h.Operations) < 300; {
		last.ID, last.Call, last.Return, last.Now = last.ID+1, last.Return+1, last.Return+2, last.Now.Add(time.Second)
		h.Operations = append(h.Operations, last)
	}
	for timeout := 100 * time.Microsecond; timeout < 20*time.Millisecond; timeout += timeout / 20 {
		judge := stores.Judge{CheckTwice: true, Timeout: timeout}
		if j := judge.Judge(h); j.Verdict != checker.Violated || j.Reason.WrongOperation != wrong {
			t.Fatalf("within %v: %s %s %+v, want a violation at #%d", timeout, j.Verdict, j.Limit, j.Reason, wrong)
		}
	}
}

// slowSequentialHistory is a slowHistory whose calls do not overlap.
func slowSequentialHistory(calls int) *history.History {
	h := slowHistory(calls)
	for i := range h.Operations {
		o := &h.Operations[i]
		o.Now = epoch.Add(time.Duration(i) * time.Minute) // each call may have claimed the message or not
		if o.Call, o.Return = int64(2*i+1), int64(2*i+2); o.Answer.Outcome == model.Unknown {
			o.Closed, o.Answer.Refusal, o.Answer.Error = o.Return, history.Failed, "unexpected EOF"
		}
	}
	return h
}

func TestUndecidedKeyHidesNoViolationOfAnotherKey(t *testing.T) {
	h := slowHistory(40)
	other := history.Operation{ID: 42, Worker: 1, Handle: 1, Kind: model.Complete, Call: 50, Return: 51, Now: epoch}
	other.Key = model.Key{Consumer: "orders", ID: "m-2"}
	other.Answer.Outcome = model.OK
	h.Operations = append(h.Operations, other)
	judge := stores.Judge{Timeout: 50 * time.Millisecond}
	if j := judge.Judge(h); j.Verdict != checker.Violated || j.Reason.MessageID != "m-2" || j.Reason.Invariant != model.TypedAnswers {
		t.Errorf("%s %+v, want a violation of TypedAnswers on m-2", j.Verdict, j.Reason)
	}
}

func TestOneWrongAnswerInLargeHistoryIsFound(t *testing.T) {
	calls := int(historyCount(40_000))
	for seed := range uint64(2) {
		h := busyHistory(seed, calls, calls/100, 10, 60)
		if j := new(stores.Judge).Judge(h); j.Verdict != checker.Pass {
			t.Fatalf("seed %d: %s %s", seed, j.Verdict, j.Limit)
		}
		claims := slices.DeleteFunc(slices.Collect(indexes(h)), func(i int) bool { return !h.Operations[i].Granted() })
		o := &h.Operations[claims[len(claims)/2]]
		o.Answer.Attempts += 7
		j := new(stores.Judge).Judge(h)
		if j.Verdict != checker.Violated || j.Reason.WrongOperation != o.ID || j.Reason.Invariant != model.AttemptsCountClaims {
			t.Fatalf("seed %d: %s %+v, want operation %d", seed, j.Verdict, j.Reason, o.ID)
		}
	}
}

func indexes(h *history.History) func(func(int) bool) {
	return func(yield func(int) bool) {
		for i := range h.Operations {
			if !yield(i) {
				return
			}
		}
	}
}

func TestRandomAnswersGetAVerdict(t *testing.T) {
	judge := stores.Judge{Timeout: 20 * time.Millisecond}
	judged := 0
	for seed := range historyCount(500) {
		rnd := rand.New(rand.NewPCG(seed, 11))
		h := simulate(seed, 12, seed%2 == 0)
		for i := range h.Operations {
			o := &h.Operations[i]
			if rnd.IntN(3) == 0 && o.Return != 0 {
				o.Answer.Attempts = rnd.IntN(4)
				o.Answer.State = []model.State{model.Absent, model.Processing, model.Done, model.Dead, "nonsense"}[rnd.IntN(5)]
				o.Answer.LeaseUntil, o.Answer.UpdatedAt = model.Instant(rnd.Int64()), model.NoInstant
				o.Answer.Count, o.Answer.Token = rnd.IntN(5)-1, "\x00\xff\n"
			}
		}
		if h.Validate() != nil {
			continue
		}
		judged++
		r := judge.Report(h, judge.Judge(h))
		if r.Explain() == "" {
			t.Fatalf("seed %d: the explanation is empty", seed)
		}
	}
	if judged == 0 {
		t.Error("no history was valid")
	}
}

func FuzzJudge(f *testing.F) {
	for _, g := range goldensOf(f) {
		f.Add(g.history)
	}
	judge := stores.Judge{Timeout: 20 * time.Millisecond}
	f.Fuzz(func(t *testing.T, text string) {
		h, err := history.Parse(text)
		if err != nil || len(h.Operations) > 200 {
			return
		}
		r := judge.Report(h, judge.Judge(h))
		for _, c := range r.Explain() {
			if c != '\n' && !unicode.IsPrint(c) {
				t.Fatalf("%q is not escaped in\n%q", c, r.Explain())
			}
		}
	})
}

// While a message is pruned and claimed again, its former owner repeats its completion. That may have come before the prune.
func TestOverlappingCompletionIsNoLateOwner(t *testing.T) {
	h, err := history.Parse(`effectonce history 1
store "own claims"
scenario ""
seed 0
epoch 2031-03-30T00:00:00Z
contract
capabilities
zone w1 0
zone w2 0
zone w3 0
op 1 w3/3 begin "orders" "m1" now=0s lease=10s call=1 return=2 -> ok claimed state="PROCESSING" attempts=1 lease-until=10s updated-at=0s
op 2 w3/3 complete "orders" "m1" now=2s call=3 return=4 -> ok
op 3 w1/1 prune before=30s call=5 return=9 -> ok count=1
op 4 w2/2 begin "orders" "m1" now=30s lease=2s call=6 return=10 -> ok claimed state="PROCESSING" attempts=1 lease-until=32s updated-at=30s
op 5 w3/3 complete "orders" "m1" now=30s call=7 return=8 -> ok
end 5
`)
	if err != nil {
		t.Fatal(err)
	}
	r := stores.Check(h)
	if r.Verdict != checker.Pass || r.Counts.AcceptedFromOthers > 0 || r.Counts.CompletedByOthers > 0 {
		t.Errorf("%s, %d of %d completions by others accepted, want a pass without any", r.Verdict, r.Counts.AcceptedFromOthers, r.Counts.CompletedByOthers)
	}
}
