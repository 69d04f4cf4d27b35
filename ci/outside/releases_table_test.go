package outside_test

// program is a module that a reader makes of the release's pages. All paths are below the root of the release.
type program struct {
	name   string
	pages  []string          // the program has all whole-file listings of these pages
	folder string            // where the listings go; empty: the root of the module
	linked map[string]string // the source of each file that the pages only link to
	only   []string          // the tests that run; nil: all

	wrong   map[string]string // the tests that fail on purpose, each with a pattern for its failure
	fixedBy string            // the file to which the diff of the first page applies; the wrong tests must pass afterwards
	gate    string            // the page whose gate command must pass on the reports

	settings      []string
	pythonModules string
}

// userStore maps the names of files to their sources in the folder that the pages link to.
func userStore(names ...string) map[string]string {
	sources := map[string]string{}
	for _, name := range names {
		sources[name] = "ci/outside/testdata/userstore/" + name
	}
	return sources
}

func manualPages(names ...string) (pages []string) {
	for _, name := range names {
		pages = append(pages, "scenarios/manual/"+name)
	}
	return pages
}

func programs() []program {
	const service = "scenarios/processtest/testdata/"
	onlyFixedPlans := []string{"EFFECTONCE_ONLY=handwritten"} // the whole test of a job worker takes many minutes
	return []program{
		{name: "readme", pages: []string{"README.md"}, linked: userStore("lock_test.go"),
			wrong: map[string]string{"TestDo": "LOST when a worker crashes", "TestLock": "violated invariant StaleClaimRefused"}},
		{name: "wrapper", pages: manualPages("wrapper.md"), gate: "README.md"},
		{name: "tutorial", pages: manualPages("tutorial.md"), gate: "scenarios/manual/tutorial.md",
			wrong: map[string]string{"TestCharge": "DOUBLED when "}, fixedBy: "billing.go"},
		{name: "handlers", pages: manualPages("handler.md", "loop.md"), linked: userStore("emails_test.go"), gate: "scenarios/manual/ci.md"},
		{name: "events", pages: manualPages("handler.md", "events.md", "rabbitmq.md"), only: []string{"TestEvents", "TestRabbit"}},
		{name: "jobs", pages: manualPages("handler.md", "jobs.md"), only: []string{"TestJobs"}, settings: onlyFixedPlans},
		{name: "stream", pages: manualPages("redis-streams.md"), linked: userStore("stream.go"), settings: onlyFixedPlans},
		{name: "middleware", pages: manualPages("middleware.md"), linked: userStore("idempotency_key.go", "middleware.go")},
		{name: "patterns", pages: manualPages("http.md", "relay.md"), linked: userStore("outbox.go")},
		{name: "stores", pages: manualPages("store.md"), linked: userStore("dedup.go", "dedup_test.go", "memory.go", "memory_test.go",
			"clock_test.go", "inbox.go", "inbox_test.go", "responses.go", "responses_test.go", "locks.go", "lease_test.go")},
		{name: "process", pages: manualPages("process.md"), folder: "effecttest", pythonModules: "flask, psycopg2",
			linked: map[string]string{"app.py": service + "app.py", "migrations/1_schema.sql": service + "schema.sql"}},
	}
}

// exception is a right listing of the release that is now red, for a real harm or for a question that one line answers.
type exception struct {
	program, test string
	failure       string // a pattern for the output of the unedited test
	row           string // the beginning of its row in ci/UPGRADING.md

	file, before, after string // the edit after which the test passes
}

func exceptions() []exception {
	hidesRefusal := func(test, file string) exception {
		return exception{
			program: "stores", test: test, failure: "INCONCLUSIVE.*Begin refuses a held message and a DONE one alike", row: "`Begin` refuses a held",
			file: file, before: "scenarios.Complete()", after: `scenarios.Complete(), scenarios.Accept(scenarios.CrashBlocksMessage, "at most once")`,
		}
	}
	return []exception{
		hidesRefusal("TestMemory", "memory_test.go"),
		hidesRefusal("TestOwnClock", "clock_test.go"),
		hidesRefusal("TestLease", "lease_test.go"),
		{
			program: "wrapper", test: "TestDo", failure: "DOUBLED when .*a worker outlasts its lease", row: "Your code acknowledges a message although",
			file: "wrapper_test.go", before: "return rdb.Eval(afterwards, saveDone, []string{key}, token).Err()",
			after: `saved, err := rdb.Eval(afterwards, saveDone, []string{key}, token).Result()
				if err == nil && saved != "OK" { return ErrHeld }
				return err`,
		},
	}
}
