package selfcheck

import (
	"context"
	"fmt"
	"hash/fnv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// changesAnswers lets a call succeed, and changes its answer.
func changesAnswers(change func(*target.Call)) spoiled {
	return spoiled{call: func(ctx context.Context, h handle, c *target.Call) error {
		err := h.do(ctx, c)
		if err == nil {
			change(c)
		}
		return err
	}}
}

func countsNoAttempts(p target.Profile) string {
	switch {
	case p.Contract.NoAttempts:
		return "the store does not count attempts"
	case p.Contract.LeaseIsRecord:
		return "an expired claim leaves no record"
	}
	return ""
}

func returnsNoRecord(p target.Profile) string {
	if p.Contract.NoRecord {
		return "the store returns no record"
	}
	return ""
}

// neverFails is about a store in this process whose only error would be that of a Complete without a record.
func neverFails(p target.Profile) string {
	if p.Contract.AcceptsMissing && !p.HasServer && !p.Fences && !p.CommitsEffects {
		return "no call of the store fails"
	}
	return ""
}

func firstAttempt(target.Profile) spoiled {
	return changesAnswers(func(c *target.Call) {
		if c.Kind.Claims() && c.Yes {
			c.Record.Attempts = 1
		}
	})
}

func losesResults(target.Profile) spoiled {
	return changesAnswers(func(c *target.Call) { c.Record.Result = nil })
}

// otherRecord answers a redelivery with the record that another message had.
func otherRecord(target.Profile) spoiled {
	var mu sync.Mutex
	var last model.Record
	var of model.Key
	return changesAnswers(func(c *target.Call) {
		if !c.Kind.Claims() {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		switch {
		case c.Yes:
			last, of = c.Record, c.Key
		case last.State != model.Absent && of != c.Key:
			c.Record = last
		}
	})
}

// repeatsCalls makes the call that handles a message twice, and answers with the second answer.
func repeatsCalls(target.Profile) spoiled {
	return spoiled{call: func(ctx context.Context, h handle, c *target.Call) error {
		err := h.do(ctx, c)
		if err == nil && (c.Kind == model.Begin || c.Kind == model.ApplyOnce) {
			err = h.do(ctx, c)
		}
		return err
	}}
}

// acceptsRefused reports a completion as done although the store refused its claim: nobody looked at how many rows the
// UPDATE changed.
func acceptsRefused(target.Profile) spoiled {
	return spoiled{call: func(ctx context.Context, h handle, c *target.Call) error {
		err := h.do(ctx, c)
		if completesByClaim(c.Kind) && ctx.Err() == nil {
			return nil
		}
		return err
	}}
}

func completesByClaim(k model.Kind) bool {
	return k == model.CompleteClaim || k == model.CommitEffect || k == model.CompleteResult
}

// completesByKey presents the current claim instead of the worker's own.
func completesByKey(target.Profile) spoiled {
	claims := newTimes[model.Record]()
	return spoiled{call: func(ctx context.Context, h handle, c *target.Call) error {
		if current := claims.get(c.Key); completesByClaim(c.Kind) && current.State != model.Absent {
			c.Claim = current
		}
		err := h.do(ctx, c)
		if err == nil && c.Kind.Claims() && c.Yes {
			claims.set(c.Key, c.Record)
		}
		return err
	}}
}

// swallowsErrors reports success after an error, unless the error refuses a claim. A consumer also acknowledges a message
// that another delivery has not finished.
func swallowsErrors(target.Profile) spoiled {
	return spoiled{call: func(ctx context.Context, h handle, c *target.Call) error {
		err := h.do(ctx, c)
		switch {
		case err == nil && c.Kind == model.Deliver && c.Delivered == model.ResultInFlight:
			c.Delivered = model.ResultDuplicate
		case err == nil:
		case c.Kind == model.ApplyOnce:
			c.Yes = true
		case c.Kind == model.Deliver:
			c.Delivered = model.ResultApplied
		case c.Kind == model.Complete, completesByClaim(c.Kind) && ctx.Err() != nil:
		default:
			return err
		}
		return nil
	}}
}

// skipsMessages acknowledges one message in four without a look at it.
func skipsMessages(target.Profile) spoiled {
	return spoiled{call: func(ctx context.Context, h handle, c *target.Call) error {
		if c.Kind != model.ApplyOnce && c.Kind != model.Deliver || !oneInFour(c.Key.ID) {
			return h.do(ctx, c)
		}
		c.Yes, c.Delivered = true, model.ResultApplied
		return nil
	}}
}

// confusesDuplicates answers a duplicate as if it had been processed now, or as if it still were being processed.
func confusesDuplicates(target.Profile) spoiled {
	return changesAnswers(func(c *target.Call) {
		c.Yes = c.Yes || c.Kind == model.ApplyOnce
		if c.Delivered == model.ResultDuplicate {
			c.Delivered = model.ResultInFlight
		}
	})
}

// forgetsNonces gives each attempt to claim a nonce of its own.
func forgetsNonces(target.Profile) spoiled {
	var attempts atomic.Int64
	return spoiled{call: func(ctx context.Context, h handle, c *target.Call) error {
		if c.Kind == model.BeginAs {
			c.Nonce = fmt.Sprint(c.Nonce, "-", attempts.Add(1))
		}
		return h.do(ctx, c)
	}}
}

// prunesYoung moves the cut-off by one unit. If the kit allows the clock an error, everything that is DONE goes.
func prunesYoung(p target.Profile) spoiled {
	return spoiled{call: func(ctx context.Context, h handle, c *target.Call) error {
		if c.Kind == model.Prune {
			if exact(p) {
				c.Before = c.Before.Add(p.Contract.Precision)
			} else {
				c.Before = c.Before.Add(p.Contract.Window + 24*time.Hour)
			}
		}
		return h.do(ctx, c)
	}}
}

func prunesNothing(target.Profile) spoiled {
	return spoiled{call: func(ctx context.Context, h handle, c *target.Call) error {
		if c.Kind == model.Prune {
			return nil
		}
		return h.do(ctx, c)
	}}
}

// changesEffects changes one effect in four, as it is found.
func changesEffects(change func(model.Applied) []model.Applied) func(target.Profile) spoiled {
	return func(target.Profile) spoiled {
		return spoiled{effects: func(found []model.Applied) []model.Applied {
			var all []model.Applied
			for _, a := range found {
				if oneInFour(a.Effect.ID) {
					all = append(all, change(a)...)
				} else {
					all = append(all, a)
				}
			}
			return all
		}}
	}
}

func oneInFour(id string) bool {
	hash := fnv.New32a()
	hash.Write([]byte(id))
	return hash.Sum32()%4 == 0
}
