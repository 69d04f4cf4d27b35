// Package storeerror makes the errors that the shipped stores have in common.
package storeerror

import (
	"context"
	"fmt"

	"github.com/effectonce/effectonce/model"
)

// Package is the name of a store's package. Each error begins with it and the operation.
type Package string

// Wrap returns nil if err is nil.
func (p Package) Wrap(op string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %s: %w", p, op, err)
}

// Refused returns a [model.ErrRefused].
func (p Package) Refused(op, why string) error {
	return fmt.Errorf("%s: %s: %s: %w", p, op, why, model.ErrRefused)
}

// CheckContext returns the error of an ended context, marked with [model.NoEffect].
func (p Package) CheckContext(ctx context.Context, op string) error {
	return model.NoEffect(p.Wrap(op, ctx.Err()))
}

// CheckKey refuses an empty consumer or message id.
func (p Package) CheckKey(op, consumer, messageID string) error {
	switch {
	case consumer == "":
		return p.Refused(op, "the consumer is empty")
	case messageID == "":
		return p.Refused(op, "the message id is empty")
	}
	return nil
}
