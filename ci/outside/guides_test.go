package outside_test

import (
	"path/filepath"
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
	const test = "EFFECTONCE_SEED=1 EFFECTONCE_COMPLETE=1 go test -count=1 -v ."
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
	testlevel.CI(t, "it compiles and runs listings in another module")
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
	testlevel.CI(t, "it compiles and runs listings in another module")
	s := newReadmeModule(t, "memory.go", "memory_test.go")
	const test = "EFFECTONCE_ONLY=stepped EFFECTONCE_PLANS=300 go test -count=1 -v ."
	s.expect(test, 1, "INCONCLUSIVE", "what to do: Run the test without Only")
	s.expect("EFFECTONCE_COMPLETE=0 "+test, 0, "TestMemory: pass, partial", "what to do: Run the test with the option scenarios.Complete()")
}

// mustPassOrSkip runs the test of a listing. It skips this test if the listing finds no server.
func (s *userModule) mustPassOrSkip(command, want string) (output string) {
	s.t.Helper()
	out, err := s.run(command)
	if strings.Contains(out, "the test was skipped") {
		s.t.Skip(out)
	}
	if err != nil || !strings.Contains(out, want) {
		s.t.Fatalf("%s: %v, want %q in\n%s", command, err, want, out)
	}
	return out
}

// The page says what its test prints without the options, and that it fails without the release. The README shows
// the test without the options and its failure, and table.md shows its table.
func TestWrapperPage(t *testing.T) {
	testlevel.Long(t, "it compiles and runs a listing in another module")
	files := shownFiles(t, manual+"wrapper.md")
	s := newModule(t, files)
	s.useServersOfCaller()
	out := s.mustPassOrSkip("EFFECTONCE_SEED=1 EFFECTONCE_COMPLETE=1 go test -count=1 -v .", "TestDo: pass, ")
	wantExcerpt(t, out, blocks(t, readFile(t, manual+"table.md"), "text", 3)[0])

	listing := files["wrapper_test.go"]
	options := regexp.MustCompile(`(?m)^\t\t(scenarios\.Accept\(.*\), )".*\n`)
	printed := []string{"LOST", "DOUBLED"}
	for _, option := range options.FindAllStringSubmatch(listing, -1) {
		printed = append(printed, option[1])
	}
	wrapper, _, _ := strings.Cut(listing, "func TestDo(")
	readme := readFile(t, "../../README.md")
	s.write("wrapper_test.go", wrapper+listingAfter(t, readme, "This tests a function"))
	s.expect("go test -count=1 . >failure.txt; status=$?; cat failure.txt; exit $status", 1, printed...)
	wantExcerpt(t, readFile(t, filepath.Join(s.dir, "failure.txt")), blocks(t, readme, "text", 1)[0])

	s.write("wrapper_test.go", listing)
	s.edit("wrapper_test.go", "rdb.Del(context.WithoutCancel(ctx), key)", "")
	s.expect("go test -count=1 -failfast .", 1, "When the effect failed at first")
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
