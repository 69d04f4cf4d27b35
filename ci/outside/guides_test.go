package outside_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
)

// The page shows the table of a save with the request's context, and patterns.md promises a pass without an Accept line.
func TestMiddlewarePage(t *testing.T) {
	testlevel.Long(t, "it compiles and runs listings in another module")
	s := newReadmeModule(t, "idempotency_key.go", "middleware_test.go")
	s.useServersOfCaller()
	const test = "EFFECTONCE_SEED=1 go test -count=1 -v ."
	s.mustPassOrSkip(test, "TestMiddleware: pass, complete")

	s.edit("idempotency_key.go", "rdb.Set(ctx, ", "rdb.Set(r.Context(), ")
	out, _ := s.run(test)
	wantExcerpt(t, out, blocks(t, readFile(t, manual+"middleware.md"), "text", 1)[0])
}

func TestMiddlewareInFrameworks(t *testing.T) {
	testlevel.Long(t, "it compiles a module with many libraries")
	files := map[string]string{}
	for _, name := range []string{"go.mod", "go.sum", "middlewares.go", "mount_test.go"} {
		files[name] = readFile(t, "testdata/frameworks/"+name)
	}
	s := newModule(t, files)
	s.useServersOfCaller()
	s.mustPassOrSkip("go test -count=1 -v .", "--- PASS: TestFiber")
}

// The page says that a lock without a token needs LateWorker, and that a save with the request's context fails.
func TestWebhookPage(t *testing.T) {
	testlevel.Long(t, "it compiles and runs listings in another module")
	s := newReadmeModule(t, "middleware.go", "webhook_test.go")
	s.useServersOfCaller()
	s.mustPassOrSkip("go test -count=1 -v .", "TestWebhook: pass, ")

	s.edit("middleware.go", "rdb.Eval(ctx, unlock, []string{key}, token)", "rdb.Del(ctx, key)")
	s.expect("go test -count=1 .", 1, ") DOUBLED when ", "scenarios.Accept(scenarios.LateWorker, ")

	s.edit("middleware.go", "rdb.Del(ctx, key)", "rdb.Eval(ctx, unlock, []string{key}, token)")
	s.edit("middleware.go", "context.WithoutCancel(r.Context())", "context.Context(r.Context())")
	s.expect("go test -count=1 .", 1, ") DOUBLED when ", "scenarios.Doubled.After(scenarios.Shutdown)")
}

func TestRedisStreamPage(t *testing.T) {
	testlevel.Long(t, "it plays the scenes of a job in another module, twice")
	s := newReadmeModule(t, "stream.go", "stream_test.go")
	s.useServersOfCaller()
	const test = "EFFECTONCE_ONLY=handwritten go test -count=1 -v ."
	s.mustPassOrSkip(test, "TestStream: pass, ")

	s.edit("stream.go", "Block: -1", "NoAck: true, Block: -1")
	s.expect(test, 1, "LOST: ")
}

// The page says what a plain race test finds and misses. TestReadmeStore shows that the kit fails the same store.
func TestComparisonPage(t *testing.T) {
	testlevel.Long(t, "it compiles and runs listings in another module")
	s := newReadmeModule(t, "race_test.go")
	s.expect("go test -count=1 -v .", 0, "--- PASS: TestRace")

	const (
		inOneStep  = `!r.SetNX(ctx, key, "PROCESSING", time.Minute).Val()`
		inTwoSteps = `r.Exists(ctx, key).Val() == 1 || r.Set(ctx, key, "PROCESSING", time.Minute).Err() != nil`
	)
	s.edit("race_test.go", inOneStep, inTwoSteps)
	s.expect("go test -count=1 .", 1, "--- FAIL: TestRace", " effects")
}

func TestResultPrintsItsRemedy(t *testing.T) {
	testlevel.Long(t, "it compiles and runs listings in another module")
	s := newReadmeModule(t, "memory.go", "memory_test.go")
	const test = "EFFECTONCE_ONLY=stepped EFFECTONCE_PLANS=300 go test -count=1 -v ."
	s.expect("EFFECTONCE_COMPLETE=1 "+test, 1, "INCONCLUSIVE", "what to do: Run the test without Only")
	s.expect(test, 0, "TestMemory: pass, partial", "what to do: Run the test with the option scenarios.Complete()")
}

// mustPassOrSkip runs the test of a listing. It skips this test if the listing finds no server.
func (s *userModule) mustPassOrSkip(command, want string) (output string) {
	s.t.Helper()
	out, err := s.run(command)
	if lacksServer(out) {
		s.t.Skip(out)
	}
	if err != nil || !strings.Contains(out, want) {
		s.t.Fatalf("%s: %v, want %q in\n%s", command, err, want, out)
	}
	return out
}

// The README's Do fails as shown. The Do of wrapper.md passes the same test, and the README's gate.
func TestReadmeWrapper(t *testing.T) {
	testlevel.Long(t, "it compiles and runs listings in another module")
	readme := readFile(t, "../../README.md")
	wrong := listingAfter(t, readme, "This `Do` marks") // with the file's name, because a reader pastes that line, too
	s := newModule(t, map[string]string{"wrapper_test.go": wrong})
	s.useServersOfCaller()
	command := regexp.MustCompile("(?s)// wrapper_test.go\n.*?run `(.+?)`").FindStringSubmatch(readme)
	if command == nil {
		t.Fatal("the README does not say how to run its first test")
	}
	// As for a user, go test must not complete go.mod by itself.
	out, err := s.run(`export EFFECTONCE_SEED=1 GOFLAGS="$GOFLAGS -mod=readonly"; ` + command[1])
	if lacksServer(out) {
		t.Skip(out)
	}
	if err == nil {
		t.Fatalf("the README's wrapper passed:\n%s", out)
	}
	wantExcerpt(t, out, blocks(t, readme, "text", 1)[0])
	const fact = "scenarios.DiesOnPanic(),"
	wantExcerpt(t, out, fact)
	s.addOptions("wrapper_test.go", fact)
	out, _ = s.run("EFFECTONCE_SEED=1 EFFECTONCE_KEEP=0 go test .")
	_, risks, _ := strings.Cut(optionsOfWrapper(t), "\n")
	for option := range strings.Lines(risks) {
		withoutReason, _, _ := strings.Cut(option, `"`)
		wantExcerpt(t, out, withoutReason)
	}

	s.write("wrapper_test.go", shownFiles(t, manual+"wrapper.md")["wrapper_test.go"])
	s.expect(gateRecipe(t, "TestDo"), 0, "TestDo: pass, complete", "# effectonce: pass")
}

// The README's Do passes with the options of wrapper.md, and fails without its release. table.md shows the table of that pass.
func TestWrapperThatMarksFirst(t *testing.T) {
	testlevel.Long(t, "it compiles and runs a listing in another module")
	s := newModule(t, shownFiles(t, "../../README.md"))
	s.useServersOfCaller()
	s.addOptions("wrapper_test.go", optionsOfWrapper(t))
	out := s.mustPassOrSkip("EFFECTONCE_SEED=1 EFFECTONCE_OUT=runs go test -count=1 -v .", "TestDo: pass, ")
	wantExcerpt(t, out, blocks(t, readFile(t, manual+"table.md"), "text", 3)[0])
	s.expect("go tool gate -promised NoLostEffect runs", 1, "requires NoLostEffect")

	s.edit("wrapper_test.go", "rdb.Del(context.WithoutCancel(ctx), key)", "")
	s.expect("go test -count=1 -failfast .", 1, "When the effect failed at first")
}

// addOptions edits a file whose only test has no options.
func (s *userModule) addOptions(name, options string) {
	s.t.Helper()
	s.edit(name, "\t}))\n", "\t}),\n"+options+")\n")
}

func optionsOfWrapper(t *testing.T) string {
	t.Helper()
	return listingAfter(t, readFile(t, manual+"wrapper.md"), "## A wrapper that marks first")
}

// One module has the three listings, because it takes long to link a test.
func TestEventsJobsAndRabbitMQPages(t *testing.T) {
	testlevel.Long(t, "it compiles and runs listings in another module")
	s := newReadmeModule(t, "orders.go", "orders_test.go", "events_test.go", "jobs_test.go", "rabbit_test.go")
	s.useServersOfCaller()
	s.mustBuild("go test -c -o pages.test .")
	for _, test := range []string{"TestEvents", "TestJobs", "TestRabbit"} {
		t.Run(test, func(t *testing.T) {
			s := &userModule{t: t, dir: s.dir, env: s.env}
			t.Log(s.mustPassOrSkip("EFFECTONCE_ONLY=handwritten ./pages.test -test.v -test.run "+test, test+": pass, "))
		})
	}
}
