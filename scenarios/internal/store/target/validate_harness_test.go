package target_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

const day = 24 * time.Hour

func nothing(context.Context) error { return nil }
func notOpened(context.Context, adapters.Env) (model.Store, error) {
	return nil, errors.New("not opened")
}

func always(o model.Outcome) func(error) model.Outcome { return func(error) model.Outcome { return o } }

// Without this check the kit would test nothing with the field, or let a broken store pass.
func TestFieldWithoutUseIsRefused(t *testing.T) {
	settled := func(context.Context, string) error { return nil }
	waived := func(reason string) model.Contract {
		return model.Contract{Waivers: []model.Waiver{{Invariant: model.NoEarlySteal, Reason: reason}}}
	}
	for want, h := range map[string]adapters.Harness{
		"Server is set, but Upstream is not":              {Server: adapters.Server{Kill: nothing}},
		"Control is set, but Upstream is not":             {Control: settled},
		"MoreUpstreams is set, but OpenHandler is not":    {Upstream: "127.0.0.1:1", MoreUpstreams: []string{"127.0.0.1:2"}},
		`Upstream "redis" is not host:port`:               {Upstream: "127.0.0.1:1", MoreUpstreams: []string{"redis"}},
		"Settled is set, but Upstream is not":             {Settled: settled},
		"Advance is set, but Contract.Clock is not":       {Advance: func(context.Context, time.Duration) error { return nil }},
		"ExternalSystem is set, but Effects is not":       {ExternalSystem: func(context.Context, string) (model.ExternalSystem, error) { return nil, nil }},
		"Outcome returns OK for every error":              {Outcome: always(model.OK)},
		"Outcome returns NotApplied even for a conn":      {Outcome: always(model.NotApplied), Upstream: "127.0.0.1:1"},
		"ClockError is 1s, but the store is judged":       {Contract: model.Contract{ClockError: time.Second}},
		"ClockError is 10s, more than 3s":                 {Contract: model.Contract{Clock: model.ServerClock, ClockError: 10 * time.Second}},
		"ClockError are 168h0m0s together":                {Contract: model.Contract{Precision: 7 * day}},
		"ClockError are 150ms together":                   {Contract: model.Contract{Clock: model.ServerClock, Precision: 100 * time.Millisecond, Window: 400 * time.Millisecond, Redelivery: 200 * time.Millisecond}},
		"Redelivery is 30ns, which no broker":             {Contract: model.Contract{Redelivery: 30}},
		"Window is 876000h0m0s, more than":                {Contract: model.Contract{Window: 100 * 365 * day}},
		"MinLease is 1m0s and Precision 1ns, but plans w": {Contract: model.Contract{Clock: model.ServerClock, MinLease: time.Minute}},
		"Precision 1m0s, but plans wait":                  {Contract: model.Contract{Clock: model.ServerClock, Precision: time.Minute, MinLease: 1}},
		"Waivers[0] (NoEarlySteal) has no reason":         {Contract: waived(" - ")},
	} {
		h.Name, h.Open = "h", notOpened
		if err := (target.Target{Harness: &h}).Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q in it", err, want)
		}
	}
}

func TestUnusualHarnessIsAccepted(t *testing.T) {
	const ms = time.Millisecond
	advance := func(context.Context, time.Duration) error { return nil }
	alreadyDone := errors.New("already done")
	for name, h := range map[string]adapters.Harness{
		"whole seconds":                       {Contract: model.Contract{Precision: time.Second, Window: 2 * day}},
		"whole seconds by the server's clock": {Contract: model.Contract{Clock: model.ServerClock, Precision: time.Second}},
		"whole minutes, advanced":             {Contract: model.Contract{Clock: model.ServerClock, Precision: time.Minute}, Advance: advance},
		"whole hours":                         {Contract: model.Contract{Precision: time.Hour}},
		"TTL with a window of a second": {Contract: model.Contract{
			Clock: model.ServerClock, Retention: model.ByItself, Precision: ms, MinLease: ms, Window: time.Second, Redelivery: time.Second / 2,
		}},
		"window of 400ms": {Contract: model.Contract{Clock: model.ServerClock, Window: 400 * ms, Redelivery: 200 * ms}},
		"no clock error":  {Contract: model.Contract{ClockError: -1}},
		"window of years": {Contract: model.Contract{Window: 5 * 365 * day}},
		"a ticket's number as the reason": {Contract: model.Contract{
			Waivers: []model.Waiver{{Invariant: model.NoEarlySteal, Reason: "#4711"}},
		}},
		"in process, an error changes nothing": {Outcome: always(model.NotApplied)},
		"all errors are unknown":               {Outcome: always(model.Unknown), Upstream: "127.0.0.1:1"},
		"one error is a success": {Upstream: "127.0.0.1:1", Outcome: func(err error) model.Outcome {
			if errors.Is(err, alreadyDone) {
				return model.OK
			}
			return model.OutcomeOf(err)
		}},
		"the server's errors change nothing": {Upstream: "127.0.0.1:1", Outcome: func(err error) model.Outcome {
			if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, io.EOF) {
				return model.Unknown
			}
			return model.NotApplied
		}},
	} {
		h.Name, h.Open = "h", notOpened
		if err := (target.Target{Harness: &h}).Validate(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
