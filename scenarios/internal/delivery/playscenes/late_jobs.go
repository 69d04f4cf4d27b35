package playscenes

import "slices"

// After a fault, a first run waits for a job only as long as a clean job may take. But a right queue may look for retries at longer,
// random intervals. A job that was overdue once is then no sign of a rare loss. Later plans show which of the two it is.

// JobTimer is a [Player] with background jobs.
type JobTimer interface {
	// WaitLongerForJobs lets each later plan give a job all the time that the test allows.
	WaitLongerForJobs()
	// HasSeenLateJob reports whether a job that had met a fault was done, and only after the short wait would have ended.
	HasSeenLateJob() bool
}

// noteShortWait is for a violation that has left a doubt.
func (s *Series) noteShortWait(o *Outcome, doubt string) {
	if player, hasJobs := s.Player.(JobTimer); hasJobs && o.HadShortWait {
		player.WaitLongerForJobs()
		s.shortWaitDoubts = append(s.shortWaitDoubts, doubt)
	}
}

// openDoubts leaves out the doubts from a short wait, if the code has shown that it needs a longer one.
func (s *Series) openDoubts() []string {
	player, hasJobs := s.Player.(JobTimer)
	if !hasJobs || !player.HasSeenLateJob() {
		return s.report.Doubts
	}
	return slices.DeleteFunc(slices.Clone(s.report.Doubts), func(doubt string) bool { return slices.Contains(s.shortWaitDoubts, doubt) })
}
