package interference

import (
	"cmp"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/effectonce/effectonce/chaos/shortage"
	"github.com/effectonce/effectonce/checker"
)

// Machine says how a run has used the machine.
type Machine struct {
	Started time.Time
	// UsesSockets says that the kit stands between the code and a server or a broker.
	UsesSockets bool
}

// shortageIn returns what the machine has lacked in a failed run, or nil.
func (m Machine) shortageIn(r *checker.Report, err error) *shortage.Shortage {
	// A full disk is the usual error of a mock. A real one is still full, and a server spells its error in another way.
	ofCode := strings.ReplaceAll(r.Limit+r.History+r.Output, syscall.ENOSPC.Error(), "")
	lack := cmp.Or(shortage.In(fmt.Sprintln(err, ofCode)), shortage.OfDisk())
	if lack == nil && m.UsesSockets {
		return shortage.Since(m.Started)
	}
	return lack
}

// BlamesMachine spoils a run that has failed while the machine lacked ports, files or space, and reports whether it did.
func (w *Witness) BlamesMachine(m Machine, r *checker.Report, err error) bool {
	lack := m.shortageIn(r, err)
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
