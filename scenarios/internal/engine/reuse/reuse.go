// Package reuse checks the shortcut of giving a new worker the Postgres backend of a crashed one. That saves a login, but a client
// can tell such a backend from a new one in a few ways; see proxy.SessionPool. Each kind of test checks its code before it relies
// on the shortcut.
package reuse

// Trial is one undisturbed run of the code under test, in a new worker.
type Trial struct {
	Failed bool
	// Reused says that the pool has handed out the backend of an earlier worker by now.
	Reused bool
	// NeedsNoPool says that the code cannot take the shortcut, for example because it does not use Postgres.
	NeedsNoPool bool
	// Course is what the code did, in words that are the same for each right run. If it is empty, only a failure counts.
	Course string
}

// Result is what the trials have shown.
type Result int

const (
	// Unknown says that the trials ended early, for a reason that is not the shortcut.
	Unknown Result = iota
	// NeverReused says that the code works with the pool, but never got a reused backend.
	NeverReused
	// Works says that the code does the same on reused backends as on new ones.
	Works
	// Differs says that the test has to do without the shortcut.
	Differs
)

// trials is how many workers have to connect until one gets a reused backend. The pool learns from the first worker that the server
// is a Postgres, so it keeps the backend of the second one for the third.
const trials = 3

// Check runs the code with the pool until it has had a reused backend. It then compares that run with one on new backends.
func Check(try func(withPool bool) Trial) Result {
	for n := 1; n <= trials; n++ {
		trial := try(true)
		switch {
		case trial.Failed && trial.Reused:
			return Differs
		case trial.Failed || trial.NeedsNoPool:
			return Unknown
		case !trial.Reused || n == 1: // the first run may also create tables and fill caches
			continue
		case trial.Course == "":
			return Works
		}
		if onNew := try(false); onNew.Failed || onNew.Course != trial.Course {
			return Differs
		}
		return Works
	}
	return NeverReused
}
