package scenarios

import (
	"sync"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/output/report"
)

// slowShrinking is how long a confirmed failure waits for its smaller plan. Most plans shrink sooner, and are easier to read then.
const slowShrinking = 5 * time.Second

// firstFailure shows a test's first failure while the test still runs.
type firstFailure struct {
	show             func(string) // nil: unused
	unshrunk, shrunk sync.Once
}

// offer gets each failure that the run has confirmed so far.
func (f *firstFailure) offer(r *checker.Report) {
	if f.show == nil {
		return
	}
	if r.Findings == nil {
		text := r.Store + " has failed, and looks for a smaller plan.\n" + r.Explain()
		time.AfterFunc(slowShrinking, func() {
			f.unshrunk.Do(func() { f.show(text) })
		})
		return
	}
	f.dropUnshrunk()
	f.shrunk.Do(func() {
		f.show(r.Store + " has failed, and goes on to look for further bugs; go test -failfast ends it here.\n" + report.Findings(r))
	})
}

func (f *firstFailure) dropUnshrunk() { f.unshrunk.Do(func() {}) }
