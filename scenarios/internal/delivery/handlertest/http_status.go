package handlertest

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/effectonce/effectonce/model"
)

type statusKey struct{}

// Answered notes the HTTP status with which the code under test has answered the delivery of this context.
func Answered(ctx context.Context, status int) {
	if noted, found := ctx.Value(statusKey{}).(*atomic.Int32); found {
		noted.Store(int32(status))
	}
}

// withStatus returns the context for the handler. It also wraps returned, so that the logged event gets the HTTP status.
func (d *delivery) withStatus(ctx context.Context, returned func(error)) (context.Context, func(error)) {
	status := new(atomic.Int32)
	return context.WithValue(ctx, statusKey{}, status), func(err error) {
		returned(err)
		if noted := int(status.Load()); noted != 0 {
			d.logStatus(noted)
		}
	}
}

// responsesGap matters for an endpoint with an Idempotency-Key, which may replay the response of another key.
const responsesGap = "the responses, which are not compared. If a duplicate must get the first response, also test the store behind it, with Call.Replay"

func (d *delivery) logStatus(status int) {
	x, p := d.execution, d.parts[0]
	x.suite.NotChecked(responsesGap)
	x.Mu.Lock()
	defer x.Mu.Unlock()
	for i, e := range slices.Backward(x.Events) {
		isReturn := e.What == model.Acknowledged || e.What == model.HandlerError
		if isReturn && e.Message == p.message && e.Delivery == p.number {
			x.Events[i].Status = status
			return
		}
	}
}
