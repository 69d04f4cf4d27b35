package instance

import (
	"fmt"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// ServerError is one way in which a real server can fail a request.
type ServerError struct {
	Fault     plan.Fault
	Statement int    // see [plan.Step.Statement]
	Name      string // of a later statement
	// MayBeSkipped says that the server has failed the request by itself, perhaps at an earlier statement.
	MayBeSkipped bool
	// MayBeTimeout says that the kit can give the error as the server's own timeout, too.
	MayBeTimeout bool
}

// ServerErrors lists the ways in which the server can fail a request. Only its reply tells whether it begins a transaction.
func (s *Stop) ServerErrors() (errs []ServerError) {
	r := s.Request
	isTransaction := r.InTransaction || s.Reply.InTransaction || len(r.Failable) > 1
	canConflict := isTransaction || s.IsOnFile() // any writer locks the whole file
	for i, name := range r.Failable {
		e := ServerError{Fault: plan.ServerError, MayBeTimeout: r.Protocol == proxy.Postgres && !s.IsOnFile()}
		if i > 0 {
			e.Statement, e.Name = i+1, name
			e.MayBeSkipped = s.Reply.Failed
		}
		errs = append(errs, e)
		if canConflict && r.Protocol != proxy.Redis {
			e.Fault = plan.Conflict
			errs = append(errs, e)
		}
	}
	return errs
}

// Where returns the text that follows the request's name in a title.
func (e ServerError) Where() string {
	if e.Statement == 0 {
		return ""
	}
	return fmt.Sprintf(" at its statement %d (%s)", e.Statement, e.Name)
}

// Words returns the text that follows the request's words in a step.
func (e ServerError) Words() string {
	if e.Statement == 0 {
		return ""
	}
	return fmt.Sprintf(" statement=%d", e.Statement)
}

// Aim prepares the fault of a step: it hits the statement that the step names, or shows as a timeout.
func (s *Stop) Aim(step *plan.Step) {
	if s == nil || s.Request == nil {
		return
	}
	if step.Statement > 0 {
		s.Request.FailAt(step.Statement)
	}
	if step.RequestTimesOut() || step.StatementTimesOut() {
		s.timesOut = step.Fault
	}
}
