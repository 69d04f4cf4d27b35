package playscenes

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/page"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// loss is a message that was acknowledged without its effect.
func loss(beyond string, facts ...deliverylog.Step) *Outcome {
	l := &deliverylog.Log{Scene: "it came", Lease: time.Second}
	for _, step := range append([]deliverylog.Step{deliverylog.Delivered, deliverylog.Acknowledged}, facts...) {
		l.Events = append(l.Events, deliverylog.Event{Message: 1, Delivery: 1, Worker: 1, What: step})
	}
	one := Named("handler", 1, l.Scene, "w1 deliver k1")
	one.Beyond = beyond
	return Judge(one, l, time.Now(), false, TitleOf(l))
}

func TestWithdrawnLossKeepsItsSteps(t *testing.T) {
	for name, o := range map[string]*Outcome{
		"beyond the promise": loss("Declare it"),
		"partial":            loss("", deliverylog.DataAged).AddFact(deliverylog.TimeUnmoved, "a day"),
		"inconclusive":       loss("").inconclusive("Maybe"),
		"unreadable server":  loss("", deliverylog.ServerDataUnseen),
		"lossy server":       loss("", deliverylog.ServerLostData),
	} {
		s := &Series{Config: &config.Config{}}
		s.Begin()
		s.Add(o)
		r := s.pass()
		if len(r.Withdrawn) != 1 || r.Withdrawn[0].Plan == "" {
			t.Fatalf("%s: withdrawn: %+v", name, r.Withdrawn)
		}
		if want := name == "lossy server"; r.Withdrawn[0].IsSettled != want {
			t.Errorf("%s: want IsSettled %t", name, want)
		}
		for _, r.Scenario = range []string{"handler", "loop", "relay"} {
			if said := r.Outcome(); strings.Contains(said, "each") && (name != "lossy server" || !strings.Contains(said, "except")) {
				t.Errorf("%s: the summary says %q", name, said)
			}
			if html, err := page.HTML(&r); err != nil || !strings.Contains(string(html), "returns nil: acknowledged") {
				t.Errorf("%s: the page lacks the steps: %v", name, err)
			}
		}
	}
}

func TestSettledViolationCanComeBackAsADoubt(t *testing.T) {
	s := &Series{Config: &config.Config{}}
	s.Begin()
	s.forbid(loss(""), NoShortcuts)
	settled := s.pass()
	s.withdraw(loss(""), note.Unconfirmed, "It did not happen again.")
	s.forbid(loss(""), NoShortcuts)
	if !settled.Withdrawn[0].IsSettled {
		t.Error("the violation of a shortcut is in doubt")
	}
	if s.pass().Withdrawn[0].IsSettled {
		t.Error("the unconfirmed violation is settled")
	}
}

// sameAgain gives each plan one result. With more patience the plan passes.
type sameAgain struct {
	Player
	result *Outcome
	err    error
}

func (r sameAgain) PlayAlone(context.Context, Scene, Shortcuts) (*Outcome, error) {
	return r.result, r.err
}

func (sameAgain) PlayPatiently(_ context.Context, o *Outcome) (*Outcome, error) {
	return new(passOf(o.Scene)), nil
}

func TestProvedViolationOfScheduleNeverVanishes(t *testing.T) {
	for name, c := range map[string]struct {
		again  sameAgain
		beside bool
	}{
		"the time ends":                {again: sameAgain{err: context.DeadlineExceeded}},
		"the rerun is only slow":       {again: sameAgain{result: new(violating(model.EveryMessageEnds))}},
		"plans already run one by one": {again: sameAgain{result: new(passOf(Scene{}))}, beside: true},
	} {
		s := &Series{Player: c.again, Config: &config.Config{}, examined: Parallel}
		s.Begin()
		o := loss("", deliverylog.RenewsClaims)
		o.Shortcuts = Parallel.If(c.beside)
		failed, _ := s.judgeSchedule(t.Context(), o)
		if (failed == nil || failed.Report.Verdict == checker.Pass) && len(s.pass().Doubts) == 0 {
			t.Errorf("%s: no doubt remains", name)
		}
	}
}
