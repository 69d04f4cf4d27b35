package scenarios

import (
	"sync"
	"time"

	"github.com/effectonce/effectonce/checker"
)

// slowShrinking is how long a handler's confirmed failure waits for its smaller plan. Most tests end sooner, and so print it only once.
const slowShrinking = 2 * time.Second

// firstFailure shows a test's first failure while the test still runs.
type firstFailure struct {
	show func(string) // nil: unused
	once sync.Once
}

// offer gets each failure that the run has confirmed so far.
func (f *firstFailure) offer(r *checker.Report) {
	if f.show == nil {
		return
	}
	switch {
	case r.Findings != nil: // the plan is small, and the run goes on past it
		f.showOnce(r.Store + " has failed, and goes on to look for further bugs; go test -failfast ends it here.\n" + r.Explain())
	case r.OfHandler(): // a store's plan is hard to read before it has shrunk
		text := r.Store + " has failed, and looks for a smaller plan.\n" + r.Explain()
		time.AfterFunc(slowShrinking, func() { f.showOnce(text) })
	}
}

func (f *firstFailure) showOnce(text string) { f.once.Do(func() { f.show(text) }) }

// end drops a failure that is still waiting, because the test now prints its result.
func (f *firstFailure) end() { f.once.Do(func() {}) }
