package providertest_test

import (
	"context"
	"errors"
	"net/http"
	"testing"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/providertest"
)

// The provider honours idempotency keys, and the handler sends the message's id as one. Use [scenarios.Both] to add a database.
func Example() {
	// Paste this file, and rename testPaymentHandler to TestPaymentHandler, so that go test runs it.
}

func testPaymentHandler(t *testing.T) {
	payments := providertest.New(providertest.Provider{Key: func(r *http.Request) string { return r.Header.Get("Idempotency-Key") }})
	scenarios.Test(t, payments.Handler(func(provider providertest.Endpoint) scenarios.Handler {
		client := &http.Client{Transport: provider.Transport}
		return func(ctx context.Context, m scenarios.Message) error {
			request, err := http.NewRequestWithContext(ctx, "POST", "https://pay.example.com/charges", nil)
			if err != nil {
				return err
			}
			request.Header.Set("Idempotency-Key", m.ID)
			response, err := client.Do(request)
			if err != nil {
				return err
			}
			defer response.Body.Close()
			if response.StatusCode != http.StatusOK {
				return errors.New(response.Status)
			}
			return nil
		}
	}))
}
