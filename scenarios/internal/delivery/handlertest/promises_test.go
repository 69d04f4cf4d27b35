package handlertest_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/output/report"
)

// webhook makes its effect for each delivery.
func webhook() scenarios.Harness {
	return scenarios.InProcess(func() scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			endpoint := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if err := m.Apply(r.Context()); err != nil {
					w.WriteHeader(http.StatusInternalServerError)
				}
			})
			request := func(scenarios.Message) *http.Request { return httptest.NewRequest(http.MethodPost, "/", nil) }
			return scenarios.Webhook(endpoint, request)(ctx, m)
		}
	})
}

func TestRunningPlanIsOnDisk(t *testing.T) {
	testharness.WantRunningPlan(t, webhook(), scenarios.AtLeastOnce())
}

func TestPassOfWebhookSaysThatResponsesAreNotCompared(t *testing.T) {
	testlevel.Long(t, "it runs a whole test of a handler")
	r := testharness.WantNoViolation(t, webhook(), scenarios.AtLeastOnce(), scenarios.Only(scenarios.Handwritten))
	if summary := testharness.Unwrapped(report.Summary(&r)); !strings.Contains(summary, "not tried: the responses") {
		t.Error(summary)
	}
}

func TestWebhookOfPassWritesToRecorder(t *testing.T) {
	testlevel.Long(t, "it runs a whole test of a handler")
	harness := scenarios.InProcess(func() scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			endpoint := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if _, isRecorder := w.(*httptest.ResponseRecorder); !isRecorder {
					t.Errorf("the webhook got a %T", w)
				}
				if err := m.Apply(r.Context()); err != nil {
					w.WriteHeader(http.StatusInternalServerError)
				}
			})
			request := func(scenarios.Message) *http.Request { return httptest.NewRequest(http.MethodPost, "/", nil) }
			return scenarios.Webhook(endpoint, request)(ctx, m)
		}
	})
	testharness.WantNoViolation(t, harness, scenarios.AtLeastOnce(), scenarios.Only(scenarios.Handwritten))
}

func TestFullDiskOfMockHidesNoLoss(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a handler")
	var seen sync.Map
	marksFirst := scenarios.InProcess(func() scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			if _, isDuplicate := seen.LoadOrStore(m.ID, true); isDuplicate {
				return nil
			}
			if err := m.Apply(ctx); err != nil {
				return syscall.ENOSPC
			}
			return nil
		}
	})
	if r := testharness.Explore(t, marksFirst, scenarios.OneInstance()); r.Verdict != checker.Violated {
		t.Error(r.Explain())
	}
}
