package rig

import (
	"slices"
	"testing"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
)

func TestMaskingKeepsWhatJudgesRead(t *testing.T) {
	secrets.Know("", "check")
	var events []model.DeliveryEvent
	for _, detail := range []string{"POST /hook/A1b2C3", "POST /hook/D4e5F6", "POST /hook/A1b2C3", model.AsCheck, "check failed"} {
		events = append(events, model.DeliveryEvent{Detail: detail})
	}
	var got []string
	for _, e := range forLog(events) {
		got = append(got, e.Detail)
	}
	if want := []string{"POST /hook/***", "POST /hook/*** (2)", "POST /hook/***", model.AsCheck, "*** failed"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
