package adapters

import "context"

// Hook is code of the test that the kit runs beside the workers. The methods of scenarios.Database make hooks.
type Hook struct {
	Role        HookRole
	Name, Query string // Query is empty for a function
	// Open connects to a namespace until alive ends.
	Open func(alive context.Context, namespace string) (func(context.Context, Message) (Rows, error), error)
	_    struct{}
}

// HookRole says when a [Hook] runs.
type HookRole int

// The roles, one for each method of scenarios.Database.
const (
	Watches HookRole = iota
	FindsDeadLetter
	Seeds
	CleansUp
)

// Rows is the result of a query, as text.
type Rows struct {
	Columns []string
	Values  [][]string
}
