package interference

import (
	"cmp"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/chaos/shortage"
	"github.com/effectonce/effectonce/checker"
)

// BlamesMachine spoils a run that has failed while the machine lacked ports, files or space, and reports whether it did.
func (w *Witness) BlamesMachine(started time.Time, r *checker.Report, err error) bool {
	errorsSeen := fmt.Sprintln(err, r.Limit, r.History, r.Output)
	lack := cmp.Or(shortage.In(errorsSeen), shortage.Since(started))
	if lack == nil {
		return false
	}
	reason := lack.String() + ". The run has no verdict, because an error that no plan has caused proves nothing about your code"
	if err != nil {
		reason += ". It ended with: " + err.Error()
	}
	w.Spoil(reason)
	return true
}
