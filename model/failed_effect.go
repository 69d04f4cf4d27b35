package model

import "context"

// Err returns an error if the plan lets this effect fail, as a handler's own code can. Call it where your consumer, inbox or
// [EffectCommitter] runs the handler, before it writes the effect, and treat the error as the handler's. ctx must derive from the
// context of the kit's call. Outside a test, Err returns nil.
//
// If the code never calls Err, its pass lists a failing effect as not checked.
func (e Effect) Err(ctx context.Context) error {
	fail, planned := ctx.Value(Effect{ID: e.ID}).(func() error)
	if !planned {
		return nil
	}
	return fail()
}
