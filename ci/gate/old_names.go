package main

import (
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

// cellOfOldRow reads the words of a table that was stored before its rows had cells. It returns "" if they name none.
func cellOfOldRow(row checker.Row) model.Risk {
	wordsOf := map[model.Cause]string{
		model.FailedWork:    "the work fails",
		model.Shutdown:      "the service shuts down",
		model.CrashedWorker: "a worker crashes",
		model.StoreError:    "the store fails",
		model.ExpiredLease:  "a worker outlasts its lease",
		model.Race:          " race",
	}
	var causes []model.Cause
	for cause, words := range wordsOf {
		if strings.Contains(row.When, words) {
			causes = append(causes, cause)
		}
	}
	if len(causes) == 0 {
		return ""
	}
	return model.Harm(row.Result).After(causes...)
}

// renamedSituations maps the situations in a baseline of the first release to their names of today.
func renamedSituations() map[string]string {
	return map[string]string{
		"call broken off on the wire":                              "request broken by a fault",
		"lease ran out and was taken over":                         "expired claim taken over",
		"taken over at exactly the lease's end":                    "claim taken over at exactly the lease's end",
		"refused just before the lease's end":                      "claim refused just before the lease's end",
		"stale claim presented after a forgetting":                 "claim on a forgotten record presented",
		"owner completed late":                                     "owner completed after its lease",
		"prune spared a young record":                              "prune kept a young record",
		"prune spared a claim":                                     "prune kept a claim",
		"claimed again after a forgetting":                         "forgotten message claimed again",
		"asked again after a lost reply":                           "nonce repeated after a lost reply",
		"released claim taken again":                               "released message claimed again",
		"released claim refused until visible":                     "released message refused until visible",
		"dead letter opened again":                                 "dead letter replayed",
		"kept result told to a redelivery":                         "kept result returned to a redelivery",
		"unfinished delivery finished by a later one":              "unfinished delivery finished by a redelivery",
		"completed by key by another than the owner":               "another worker completed by key",
		"completed by key by another than the owner, and accepted": "another worker completed by key and was accepted",
	}
}
