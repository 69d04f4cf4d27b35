package spec_test

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

func TestContractFieldsSurviveTheText(t *testing.T) {
	for name, c := range map[string]model.Contract{
		"clock":             {Clock: model.ServerClock},
		"clock-error":       {ClockError: -1},
		"precision":         {Precision: time.Millisecond},
		"min-lease":         {MinLease: 2 * time.Second},
		"window":            {Window: 48 * time.Hour},
		"redelivery":        {Redelivery: time.Hour},
		"retention":         {Retention: model.ByItself},
		"no-lease":          {NoLease: true},
		"lease-is-record":   {LeaseIsRecord: true},
		"refuses-late":      {RefusesLate: true},
		"no-attempts":       {NoAttempts: true},
		"no-times":          {NoTimes: true},
		"no-record":         {NoRecord: true},
		"accepts-missing":   {AcceptsMissing: true},
		"refuses-repeat":    {RefusesRepeat: true},
		"max-attempts":      {MaxAttempts: 3},
		"token-per-record":  {TokenPerRecord: true},
		"ordered-token":     {OrderedToken: true},
		"prune-at-most":     {PruneAtMost: 1},
		"loses-on-crash":    {LosesOnCrash: true},
		"releases-at-once":  {ReleasesAtOnce: true},
		"releases-by-key":   {ReleasesByKey: true},
		"claim-is-mark":     {ClaimIsMark: true},
		"cap":               {Cap: 100},
		"window-from-claim": {WindowFromClaim: true},
		"no-count":          {NoCount: true},
		"expires-late":      {ExpiresLate: true},
		"expires-in-prune":  {ExpiresInPrune: true},
		"purges-failed":     {PurgesFailed: true},
		"shared-namespace":  {SharedNamespace: true},
		"completes-by-key":  {CompletesByKey: "one worker = one \"shard\",\nso nobody is late"},
	} {
		t.Run(name, func(t *testing.T) {
			roundTrip(t, &history.History{Contract: c})
			if f := history.FactsOf(c); len(f) != 1 || !strings.HasPrefix(f[0], name+"=") {
				t.Errorf("facts %q, want %s alone", f, name)
			}
		})
	}
	if f := history.FactsOf(model.Contract{}); len(f) != 0 {
		t.Errorf("the zero contract prints facts: %q", f)
	}
	roundTrip(t, &history.History{Contract: model.Contract{Accepted: []model.Acceptance{{Risk: model.LateWorker, Reason: "a \"b\"\nc"}}}})
	// A new field of Contract needs a line in contract_text.go and in this test.
	if got, want := reflect.TypeFor[model.Contract]().NumField(), 31+4; got != want {
		t.Errorf("Contract has %d fields, but its text form and this test cover %d", got, want)
	}
}
