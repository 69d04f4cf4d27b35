package spec_test

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

func TestValidateNamesInvalidOperation(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*history.History)
		want   string
	}{
		"unknown kind":              {func(h *history.History) { h.Operations[1].Kind = "steal" }, "operation 2: unknown kind"},
		"wrong number":              {func(h *history.History) { h.Operations[1].ID = 7 }, "operation 2: numbered 7"},
		"worker zero":               {func(h *history.History) { h.Operations[0].Worker = 0 }, "operation 1: worker 0"},
		"handle zero":               {func(h *history.History) { h.Operations[0].Handle = 0 }, "operation 1: worker 1, handle 0"},
		"calls out of order":        {func(h *history.History) { h.Operations[1].Call = 1 }, "operation 2: called at 1"},
		"an answer before a call":   {func(h *history.History) { h.Operations[1].Return = 3 }, "operation 2: returned at 3"},
		"a known outcome closes":    {func(h *history.History) { h.Operations[0].Closed = 9 }, "operation 1: closed at 9"},
		"closed before its return":  {func(h *history.History) { h.Operations[3].Closed = 7 }, "operation 4: closed at 7"},
		"pending with an answer":    {func(h *history.History) { h.Operations[0].Return = 0 }, "operation 1: has an answer, but never returned"},
		"ok with a refusal":         {func(h *history.History) { h.Operations[0].Answer.Refusal = history.Fenced }, "operation 1: outcome ok"},
		"unknown without refusal":   {func(h *history.History) { h.Operations[3].Answer.Refusal = "" }, "operation 4: outcome unknown"},
		"applied and known":         {func(h *history.History) { h.Operations[0].Applied = true }, "operation 1: marked as applied"},
		"no such fault":             {func(h *history.History) { h.Operations[3].Fault = 2 }, "operation 4: names fault 2, but"},
		"no such unreachability":    {func(h *history.History) { h.Operations[0].Unreachable = 2 }, "operation 1: its server is unreachable because of fault 2"},
		"unreachable and unknown":   {func(h *history.History) { h.Operations[3].Unreachable = 1 }, "operation 4: its server is unreachable"},
		"a later claim":             {func(h *history.History) { h.Operations[2].Claim = 4 }, "operation 3: presents the claim of operation 4"},
		"its own claim":             {func(h *history.History) { h.Operations[2].Claim = 3 }, "operation 3: presents the claim of operation 3"},
		"a claim never granted":     {func(h *history.History) { h.Operations[2].Claim = 2 }, "operation 3: presents the claim of operation 2, which was not granted"},
		"a claim before its answer": {func(h *history.History) { h.Operations[0].Return = 90 }, "operation 3: presents the claim of operation 1, which had not returned yet"},
		"a shared moment":           {func(h *history.History) { h.Operations[1].Return = 5 }, "have the same moment 5"},
		"a fault without a name":    {func(h *history.History) { h.Faults[0].Name = "" }, "fault 1"},
		"a fault that ends early":   {func(h *history.History) { h.Faults[0].From, h.Faults[0].To = 5, 4 }, "fault 1"},
		"an invalid contract":       {func(h *history.History) { h.Contract.Precision = -1 }, "Precision"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHistory(model.Contract{}, calls(begin(0).claimed(1), begin(sec).not(processing(1, 30*sec, 0)), completeClaim(1, 2*sec).ok(), prune(0).lost()))
			if err := h.Validate(); err != nil {
				t.Fatalf("before the change: %v", err)
			}
			c.change(h)
			if err := h.Validate(); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}
