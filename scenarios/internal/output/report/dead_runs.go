package report

import (
	"fmt"
	"strings"

	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/runfolder"
)

// DeadRuns says which earlier runs of a test died, and how to run their plans again. The caller then says whether a person
// could read that: if not, the next run says it again.
func DeadRuns(c *config.Config, name string) (text string, reported func(bool)) {
	dead := runfolder.DeadRuns(c.Out, c.Package, name)
	var b strings.Builder
	for _, d := range dead {
		fmt.Fprintf(&b, "the process of an earlier run died, and left its files in %s\n", d.Path)
		plans := d.Plans()
		if len(plans) == 0 {
			b.WriteString("no plan had run yet\n")
			continue
		}
		fmt.Fprintf(&b, "its last plans are in running-plan-*.txt there. %s\n", runAgain(c, plans[0]))
	}
	return b.String(), func(yes bool) {
		for _, d := range dead {
			d.Close(yes)
		}
	}
}
