package model_test

import (
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/model"
)

func TestValidateNamesInvalidField(t *testing.T) {
	waiver := func(id model.InvariantID, reason string) model.Contract {
		return model.Contract{Waivers: []model.Waiver{{Invariant: model.TypedAnswers, Reason: "r"}, {Invariant: id, Reason: reason}}}
	}
	for want, c := range map[string]model.Contract{
		"Clock 2":                     {Clock: 2},
		"Clock -1":                    {Clock: -1},
		"Retention 9":                 {Retention: 9},
		"Precision -1ns":              {Precision: -1},
		"MinLease -1s":                {MinLease: -time.Second},
		"Window -1s":                  {Window: -time.Second},
		"Redelivery -1s":              {Redelivery: -time.Second},
		"Window 168h0m0s is not":      {Redelivery: model.DefaultWindow},
		"Window 24h0m0s is not":       {Window: model.DefaultRedelivery},
		"MaxAttempts -1":              {MaxAttempts: -1},
		"PruneAtMost -2":              {PruneAtMost: -2},
		`CompletesByKey is " "`:       {CompletesByKey: " "},
		`CompletesByKey is "..."`:     {CompletesByKey: "..."},
		`unknown invariant "Nothing"`: waiver("Nothing", "r"),
		"Waivers[1] (NoEarlySteal) h": waiver(model.NoEarlySteal, ""),
	} {
		if err := c.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	for _, c := range []model.Contract{{}, {ClockError: -1}, {Window: 2, Redelivery: 1}, {Clock: model.ServerClock, Retention: model.ByItself}} {
		if err := c.Validate(); err != nil {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestZeroFieldsGetDefaults(t *testing.T) {
	strict := model.Contract{}.WithDefaults()
	if strict.Precision != 1 || strict.MinLease != 1 || strict.Window != 7*24*time.Hour || strict.Redelivery != 24*time.Hour || strict.ClockError != 0 {
		t.Errorf("strict: %+v", strict)
	}
	if c := (model.Contract{Clock: model.ServerClock, Precision: time.Millisecond}).WithDefaults(); c.ClockError != 50*time.Millisecond || c.MinLease != time.Millisecond {
		t.Errorf("server's clock: %+v", c)
	}
	if c := (model.Contract{Clock: model.ServerClock, ClockError: -1}).WithDefaults(); c.ClockError != 0 {
		t.Errorf("no clock error: %+v", c)
	}
}
