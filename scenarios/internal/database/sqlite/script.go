package sqlite

import (
	"context"
	"database/sql/driver"
	"slices"
)

// scriptForm is all that a driver's way with a script may depend on.
type scriptForm struct {
	isQuery, isPrepared, hasArgs bool
	hasEarlyRows                 bool // a statement before the last one returns rows
}

type scriptRule int

const (
	oneStep      scriptRule = iota // the driver refuses the script, runs a part of it, or keeps its first statement open
	sharesArgs                     // each statement gets all arguments
	consumesArgs                   // each statement takes the next arguments
)

// runUpToLast runs the statements of a script one by one, because SQLite commits each of them. It returns the last one, whose result
// is that of the script.
func (c *conn) runUpToLast(ctx context.Context, r request, isQuery bool) (statement, request, error) {
	if c.isOfKit {
		return statement{text: r.text}, r, nil
	}
	whole := c.file.parseOnce(r.text)
	last := len(whole.parts) - 1
	if last < 1 {
		return whole, r, nil
	}
	rule := c.file.driver.scripts[scriptForm{
		isQuery:      isQuery,
		isPrepared:   r.isPrepared,
		hasArgs:      len(r.args) > 0,
		hasEarlyRows: slices.ContainsFunc(whole.parts[:last], returnsRows),
	}]
	if rule == oneStep {
		return whole, r, nil
	}
	for _, part := range whole.parts[:last] {
		used := 0
		_, err := c.change(ctx, parse(part.Text), func(own ownConn) (_ driver.Result, err error) {
			if rule == consumesArgs {
				used, err = own.countInputs(part.Text)
			}
			if err != nil {
				return nil, err
			}
			return own.exec(context.Background(), request{text: part.Text, args: r.args})
		})
		if err != nil {
			return whole, r, err
		}
		r.args = argsAfter(used, r.args)
	}
	r.text = r.text[whole.parts[last].Offset:]
	return parse(r.text), r, nil
}

// argsAfter keeps the named arguments, because a later statement may use them again.
func argsAfter(used int, args []driver.NamedValue) []driver.NamedValue {
	used = max(0, min(used, len(args)))
	rest := slices.Clone(args[used:])
	for _, arg := range args[:used] {
		if arg.Name != "" {
			rest = append(rest, arg)
		}
	}
	for i := range rest {
		rest[i].Ordinal = i + 1
	}
	return rest
}
