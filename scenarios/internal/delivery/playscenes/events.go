package playscenes

import (
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
)

// NewID returns a random UUID for a message.
func NewID() string {
	var b [16]byte
	rand.Read(b[:])
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// effectName is the id of an effect in the user's database. The number is that of its delivery.
const effectName = "delivery %d"

// EffectStatement returns the SQL with which a delivery writes its effect; empty: the harness has no database.
func EffectStatement(h *adapters.Harness, namespace, messageID string, delivery int) string {
	if h.EffectStatement == nil {
		return ""
	}
	return h.EffectStatement(namespace, messageID, fmt.Sprintf(effectName, delivery))
}

// CommittedEvents returns an event for each effect that the deliveries of a message have committed.
func CommittedEvents(events []model.DeliveryEvent, message int, deliveries []int, at time.Duration) (committed []model.DeliveryEvent) {
	for _, number := range deliveries {
		e := model.DeliveryEvent{At: at, Message: message, Delivery: number, What: model.CommittedEffect}
		for _, begun := range events {
			if begun.What == model.Delivered && begun.Message == message && begun.Delivery == number {
				e.Worker = begun.Worker
			}
		}
		committed = append(committed, e)
	}
	return committed
}

// BrokenRequest turns a request that the proxy has broken into an event at its own time. of names the delivery.
func BrokenRequest(s proxy.State, of model.DeliveryEvent, started time.Time) model.DeliveryEvent {
	if of.What = model.LostRequest; s.Kind == proxy.ReplyLost {
		of.What = model.LostReply
	}
	of.At, of.Detail = max(0, s.FiredAt.Sub(started)).Truncate(time.Microsecond), s.Request
	return of
}

// InOrder returns a sorted copy: code that does not return may still write to the original.
func InOrder(events []model.DeliveryEvent) []model.DeliveryEvent {
	return slices.SortedStableFunc(slices.Values(events), func(a, b model.DeliveryEvent) int { return int(a.At - b.At) })
}
