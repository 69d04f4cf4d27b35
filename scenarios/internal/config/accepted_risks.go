package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// checkAccepted validates the accepted risks of a handler or a loop. Those of a store are validated with its contract.
func (c *Config) checkAccepted(entry plan.Tier) error {
	if entry == store {
		return nil
	}
	for i, a := range c.Accepted {
		_, keys := a.Risk.Split()
		isQueueRisk := a.Risk == model.QueueLosesJob(keys...)
		harm, causes := a.Risk.Cell()
		isHandlerRisk := (a.Risk == model.CrashRepeatsEffect || harm != "") && entry == plan.Handler
		switch {
		case a.Risk != model.LateWorker && !isQueueRisk && !isHandlerRisk:
			return fmt.Errorf("%s cannot accept the risk %.80q; its risks are LateWorker and QueueLosesJob, and for a handler CrashRepeatsEffect and harms with a cause, "+
				"such as Lost.After(CrashedWorker)", entryNames(entry), a.Risk)
		case harm != "" && (len(causes) == 0 || causes[0] == model.Race):
			return fmt.Errorf("the risk %s needs a fault among its causes, because duplicates and races are what the code is for", a.Risk)
		case isQueueRisk && (keys == nil || slices.ContainsFunc(keys, namesNoKey)):
			return fmt.Errorf(`the risk %s needs the keys of the queue, such as "rq:queue:default" or "rq:*"`, a.Risk)
		case isQueueRisk && c.DeferredWork == 0:
			return fmt.Errorf("the risk %s needs the option DeferredWork", a.Risk)
		case strings.TrimSpace(a.Reason) == "":
			return fmt.Errorf("the risk %s is accepted without a reason", a.Risk)
		case slices.ContainsFunc(c.Accepted[:i], func(earlier model.Acceptance) bool { return earlier.Risk == a.Risk }):
			return fmt.Errorf("the risk %s is accepted twice", a.Risk)
		}
	}
	return nil
}

// AllowsSurplus reports whether watched data may show an effect twice.
func (c *Config) AllowsSurplus() bool {
	return c.MayRepeat || model.Contract{Accepted: c.Accepted}.Accepts(model.CrashRepeatsEffect)
}

// AcceptedCell returns an accepted cell with this harm, if there is one.
func (c *Config) AcceptedCell(harm model.Harm) model.Risk {
	for _, a := range c.Accepted {
		if accepted, _ := a.Risk.Cell(); accepted == harm {
			return a.Risk
		}
	}
	return ""
}

// namesNoKey reports whether a pattern is empty or has only wildcards. A pattern for all keys would excuse a fault at any request.
func namesNoKey(pattern string) bool { return strings.Trim(pattern, "* ") == "" }
