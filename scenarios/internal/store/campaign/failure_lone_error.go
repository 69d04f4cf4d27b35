package campaign

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// A client on a busy machine fails in many ways that the kit cannot recognise, such as a connect timeout that it returns as text.
// So an error counts against the store only if the plan fails again. Two grants are a violation without that.

// doubtAboutError is for a violation that no rerun has had. It is empty unless errors without a fault are the only evidence.
func doubtAboutError(f *diagnose.Failure) string {
	excused := *f.Result.History
	excused.Operations = slices.Clone(excused.Operations)
	excused.Faults = slices.Clone(excused.Faults)
	for i := range excused.Operations {
		if o := &excused.Operations[i]; hasFailed(*o) && o.Fault == 0 {
			o.Fault = len(excused.Faults) + 1
			excused.Faults = append(excused.Faults, history.Fault{ID: o.Fault, Name: "slow", Worker: o.Worker, From: o.Call, To: o.Return})
		}
	}
	shown := shownOperations(f.Result.History, f.Judgement.Reason)
	shown = slices.DeleteFunc(shown, func(o history.Operation) bool { return !hasFailed(o) || o.Fault != 0 })
	if len(shown) == 0 || new(stores.Judge).Judge(&excused).Verdict == checker.Violated {
		return ""
	}
	last := shown[len(shown)-1]
	return fmt.Sprintf("%s returned the error %q without a fault, and the plan has not failed again. That may be a busy machine, or a rare "+
		"race. Run fewer tests at once, for example with go test -p 1, or raise the timeouts of the store's client",
		run.MethodOf(last.Kind), last.Answer.Error)
}
