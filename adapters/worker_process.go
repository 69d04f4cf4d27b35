package adapters

// Process says how to start a worker as a process of its own.
//
// The kit starts the same program again, with an environment variable that marks it as a worker. The worker process
// runs the program up to the call of scenarios.Test or scenarios.Explore whose harness has the same Name. That call
// opens one handle and obeys the parent process. It never returns: the process exits inside it.
//
// Two things to know:
//   - Code before that call runs in every worker process too. It must lead to the same server.
//   - Calls for other harnesses do nothing in a worker process: Test returns at once, and Explore returns a report with
//     the verdict "inconclusive".
type Process struct {
	// Args are the arguments of the program. If nil, Test passes the arguments that run only its own test, and Explore
	// passes the arguments of the current program. If Explore is called from a test, Args is required, because Explore
	// cannot know the name of that test.
	Args []string
	// Env is added to the environment, as NAME=value. Use it to pass the address of the server to the workers.
	Env []string
	_   struct{}
}
