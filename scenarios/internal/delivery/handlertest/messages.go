package handlertest

import (
	"context"
	"slices"
	"time"

	"pgregory.net/rapid"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// messageWorkload is independent messages. Each has an effect of its own.
type messageWorkload struct{ *suite }

func (messageWorkload) surveyStory(ctx context.Context, x *execution, deliver func() error) error {
	return x.SurveyTimes(ctx, x.messages, deliver)
}

func (s messageWorkload) prepareOracle(ctx context.Context, messages int) error {
	if !s.Watches() || slices.Contains(s.clean.prepared, messages) {
		return nil
	}
	s.clean.prepared = append(s.clean.prepared, messages)
	return s.AskOracle(s.deliverCleanly, func(o *observe.Oracle) error { return o.Prepare(ctx, messages) })
}

func (s messageWorkload) orderOfCheck(n int) []int { return s.firstKeys(n) }

func (messageWorkload) nameOfPair(first, second int) string {
	if first == second {
		return "the message"
	}
	return "two messages"
}

func (s messageWorkload) usualRequests(int) []request { return s.clean.requests }

// mostDrawnMessages is the size of the largest start.
const mostDrawnMessages = 2

func (messageWorkload) drawStart(t *rapid.T) *plan.Plan {
	sizes := []string{"w3 deliver k1", "w2 deliver k1", "w3 deliver k1; w3 deliver k2"}
	return plan.With(planOf(rapid.SampledFrom(sizes).Draw(t, "workers and messages")), nil)
}

func (messageWorkload) cleanResult(ctx context.Context, x *execution, _ int, order []int, pause time.Duration) (observe.Result, error) {
	result, err := x.Lane.Data.Read(ctx, x.messages)
	if err != nil {
		return nil, err
	}
	for place, key := range order {
		before := result
		if key == observe.Pause {
			result, err = x.readAfterPause(ctx, pause)
		} else {
			result, err = x.deliverOnce(ctx, key, result)
		}
		if err == nil && !slices.Contains(order, observe.Pause) {
			err = x.compareWithEarlierClean(place, key, !result.Equal(before))
		}
		if err != nil {
			return nil, err
		}
	}
	return result, nil
}

func (x *execution) readAfterPause(ctx context.Context, pause time.Duration) (observe.Result, error) {
	if err := x.letTimePass(ctx, pause); err != nil {
		return nil, err
	}
	return x.Lane.Data.Read(ctx, x.messages)
}

func (s messageWorkload) result(ctx context.Context, x *execution) (events []deliverylog.Event, right bool, err error) {
	if !s.Watches() {
		return nil, true, nil
	}
	found, err := x.Lane.Data.Read(ctx, x.messages)
	if err != nil {
		return nil, false, err
	}
	err = s.AskOracle(s.deliverCleanly, func(o *observe.Oracle) (err error) {
		events, right, err = o.Judge(ctx, found, len(x.deliveryCounts), x.dueMessages(), x.timeline())
		return err
	})
	return events, right, err
}
