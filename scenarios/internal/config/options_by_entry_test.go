package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

func TestOptionOfAnotherEntryIsRefusedOrNoted(t *testing.T) {
	for _, c := range []struct {
		config  Config
		entry   plan.Tier
		refusal string
		notes   int
	}{
		{Config{Classes: []plan.FaultClass{plan.ClassRequest}}, handler, "Classes is for a store, and this test is of a handler; choose tiers with Only", 1},
		{Config{Require: []string{"Fencer"}}, loop, "optional interfaces", 1},
		{Config{Workers: Processes}, relay, "always goroutines", 1},
		{Config{Workers: Processes}, store, "", 0},
		{Config{KeepsOrder: true}, handler, "InOrder is for a consume loop or a relay", 1},
		{Config{KeepsOrder: true}, relay, "", 0},
		{Config{SharedHandler: true}, loop, "SharedHandler is for a handler", 1},
		{Config{RenewsClaims: true}, store, "this test is of a store", 1},
		{Config{Loop: LoopDemands{SkipsPoison: true}}, relay, "SkipsPoison", 1},
		{Config{LeaseIsKnown: true}, store, "", 1},
		{Config{MayRepeat: true}, relay, "", 1},
	} {
		err, notes := c.config.CheckOptions(c.entry), c.config.IdleOptions(c.entry)
		if (err == nil) != (c.refusal == "") || !strings.Contains(fmt.Sprint(err), c.refusal) || len(notes) != c.notes {
			t.Errorf("%s: %v, notes %q; want %q and %d notes", entryNames(c.entry), err, notes, c.refusal, c.notes)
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
