package rig

import (
	"slices"
	"testing"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
)

func TestMaskingKeepsWhatJudgesRead(t *testing.T) {
	secrets.Know("", "check")
	var events []deliverylog.Event
	for _, detail := range []string{"POST /hook/A1b2C3", "POST /hook/D4e5F6", "POST /hook/A1b2C3", deliverylog.AsCheck, "check failed"} {
		events = append(events, deliverylog.Event{Detail: detail})
	}
	var got []string
	for _, e := range forLog(events) {
		got = append(got, e.Detail)
	}
	if want := []string{"POST /hook/***", "POST /hook/*** (2)", "POST /hook/***", deliverylog.AsCheck, "*** failed"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
