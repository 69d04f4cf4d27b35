package scenarios_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/providertest"
)

// The app receives a payment as a webhook, and asks a mail provider to send the receipt. The provider honours idempotency keys,
// so a repeated webhook sends no second receipt.
func ExampleWebhook() {
	newApp := func(mailURL string) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			payment := r.FormValue("payment")
			mail := scenarios.Must(http.NewRequestWithContext(r.Context(), "POST", mailURL+"/receipts?payment="+payment, nil))
			mail.Header.Set("Idempotency-Key", "receipt-"+payment)
			response, err := http.DefaultClient.Do(mail)
			if err != nil {
				w.WriteHeader(http.StatusBadGateway)
				return
			}
			defer response.Body.Close()
			w.WriteHeader(response.StatusCode)
		}
	}

	mails := providertest.New(providertest.Provider{
		Key: func(r *http.Request) string { return r.Header.Get("Idempotency-Key") },
	})
	harness := mails.Handler(func(provider providertest.Endpoint) scenarios.Handler {
		return scenarios.Webhook(newApp(provider.URL), func(m scenarios.Message) *http.Request {
			return httptest.NewRequest("POST", "/paid?payment="+m.ID, nil) // sign the request here, if your app checks that
		})
	})

	// In a test, write scenarios.Test(t, harness). The other option keeps this example quick.
	report, err := scenarios.Explore(context.Background(), harness, scenarios.Only(scenarios.Handwritten))
	fmt.Println(report.Verdict, err)
	// Output: pass <nil>
}
