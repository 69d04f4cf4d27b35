package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

func TestOptionOfAnotherEntryIsRefused(t *testing.T) {
	for _, c := range []struct {
		config  Config
		entry   plan.Tier
		refusal string
	}{
		{Config{Classes: []plan.FaultClass{plan.ClassRequest}}, handler, "Classes is for a store, and this test is of a handler; choose tiers with Only"},
		{Config{Require: []string{"Fencer"}}, loop, "optional interfaces"},
		{Config{Workers: Processes}, relay, "always goroutines"},
		{Config{Workers: Processes}, store, ""},
		{Config{KeepsOrder: true}, handler, "InOrder is for a consume loop or a relay"},
		{Config{KeepsOrder: true}, relay, ""},
		{Config{SharedHandler: true}, loop, "SharedHandler is for a handler"},
		{Config{RenewsClaims: true}, store, "this test is of a store"},
		{Config{Loop: LoopDemands{SkipsPoison: true}}, relay, "SkipsPoison"},
		{Config{LeaseIsKnown: true}, store, "HandlerLease"},
		{Config{MayRepeat: true}, relay, "AtLeastOnce"},
	} {
		err := c.config.CheckOptions(c.entry)
		if (err == nil) != (c.refusal == "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%s: %v, want %q", entryNames(c.entry), err, c.refusal)
		}
	}
}

func TestOptionsThatAreNotSetAreListed(t *testing.T) {
	for _, c := range []struct {
		config    Config
		entry     plan.Tier
		claimless bool
		want      []string
	}{
		{Config{}, handler, false, []string{"RedeliveryWindow", "RenewsClaims", "ResendsEvents"}},
		{Config{}, handler, true, []string{"RedeliveryWindow", "ResendsEvents"}},
		{Config{MayRepeat: true}, loop, false, []string{"RecoversPanics", "InOrder", "SkipsPoison", "SkipsUndecodable", "StopsCleanly"}},
		{Config{}, relay, false, []string{"InOrder"}},
	} {
		got := c.config.Unasked(c.entry, c.claimless)
		if !slices.EqualFunc(got, c.want, func(option UnsetOption, name string) bool { return option.Name == name }) {
			t.Errorf("%s: %q, want %q", entryNames(c.entry), got, c.want)
		}
	}
}
