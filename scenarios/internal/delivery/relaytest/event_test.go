package relaytest

import (
	"slices"
	"testing"

	"github.com/effectonce/effectonce/adapters"
)

// A missed id hides a relay that makes a new one for each publish. A trace id that counted would accuse a right relay.
func TestOnlyIDsOfTheMessageCount(t *testing.T) {
	got := idsOf(adapters.Publication{
		Headers: map[string]string{"_watermill_message_uuid": "a", "Nats-Msg-Id": "b", "ce_id": "c", "trace-id": "x", "message-id": ""},
		Body:    []byte(`{"uuid": "d", "eventId": 5, "order_id": "x", "sent_at": "x"}`),
	})
	want := []string{"Nats-Msg-Id=b", "_watermill_message_uuid=a", "ce_id=c", "field eventId=5", "field uuid=d"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
