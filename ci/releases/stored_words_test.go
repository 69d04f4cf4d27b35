package releases_test

import (
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// These read like prose, but the logs and reports of the releases have no other sign of their facts. Other words would change the
// verdict of a stored file.
func TestStoredWordsStay(t *testing.T) {
	for word, stored := range map[string]string{
		model.NoReply:                   "no reply",
		deliverylog.ProviderUnavailable: "status 503 from the provider",
		deliverylog.EndOfTest:           "end of the test",
		checker.RepeatsAccepted:         "effects may happen twice",
	} {
		if word != stored {
			t.Errorf("the kit looks for %q, but the releases have stored %q", word, stored)
		}
	}
}
