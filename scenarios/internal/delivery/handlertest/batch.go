package handlertest

import (
	"context"
	"errors"
	"slices"

	"github.com/effectonce/effectonce/adapters"
)

// batch travels in the context of a delivery, so that a batch handler fits every harness of a handler.
type batch struct {
	others []adapters.Message // after the first one
	taken  bool               // the handler is one of Batch
}

type batchKey struct{}

// failedItems is the error of a batch in which only these messages failed.
type failedItems struct{ ids []string }

func (*failedItems) Error() string { return "reported as failed" }

// Batch turns a handler of batches into an [adapters.Handler].
func Batch(handle func(context.Context, []adapters.Message) (failed []string, err error)) adapters.Handler {
	return func(ctx context.Context, first adapters.Message) error {
		messages := []adapters.Message{first}
		if b, found := ctx.Value(batchKey{}).(*batch); found {
			messages = append(messages, b.others...)
			b.taken = true
		}
		failed, err := handle(ctx, slices.Clone(messages))
		if err != nil || len(failed) == 0 {
			return err
		}
		for _, id := range failed {
			if !slices.ContainsFunc(messages, func(m adapters.Message) bool { return m.ID == id }) {
				return errors.New("the handler reported an id as failed that is not in the batch")
			}
		}
		if len(messages) == 1 {
			return errors.New("reported as failed")
		}
		return &failedItems{failed}
	}
}

// errorOf returns what the error of a delivery means for one of its messages.
func errorOf(id string, err error) error {
	if items, is := errors.AsType[*failedItems](err); is && !slices.Contains(items.ids, id) {
		return nil
	}
	return err
}
