package outside_test

import (
	"os"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
)

// useOtherDrivers pins the oldest versions that work, with the command of install.md.
func (s *userModule) useOtherDrivers() {
	s.t.Helper()
	for module, version := range map[string]string{
		"github.com/go-sql-driver/mysql": "v1.8.1",
		"github.com/jackc/pgx/v5":        "v5.7.6",
		"github.com/rabbitmq/amqp091-go": "v1.10.0",
		"github.com/redis/go-redis/v9":   "v9.7.3",
	} {
		s.mustBuild("go mod edit -replace " + module + "=" + module + "@" + version)
	}
}

// dependOnDriver lists the kit's own tests that take another path on those versions.
func dependOnDriver() map[string]string {
	return map[string]string{
		"adapters/consume":                     "TestClosedStoreEndsRetries",
		"adapters/postgres":                    "TestCommitTx|TestFailedCommitTx|TestFailedApplyTx|IdleTimeout|TestStoreFollowsFailover",
		"adapters/redis":                       "TestLostReplyIsNotRetried|WhileSlotMoves|ClusterFailover|ForgetfulMaster|WithoutClientCommand|TestClientName|TestServerThat",
		"adapters/backend":                     "BehindPgbouncer",
		"chaos/proxy":                          "TestMariaDBOffersOnlyWhatProxyReads",
		"scenarios/internal/database/sqlite":   "TestTicketReachesItsSession",
		"scenarios/internal/fixture/encrypted": "TestPostgresKeepsTLS/.*certificate",
		"scenarios/redistest":                  "TestSubscriptionOutlivesItsWorker|TestClientClosesAfterItsLastSubscription",
	}
}

func TestOtherDrivers(t *testing.T) {
	testlevel.Long(t, "it compiles a module with many libraries")
	s := newReadmeModule(t, "dedup.go", "responses.go", "responses_test.go", "postgres.go", "postgres_test.go",
		"inbox.go", "inbox_test.go", "charge_test.go", "outbox.go", "outbox_test.go")
	shown := shownFiles(t, manual+"handler.md", manual+"loop.md")
	shown["emails_test.go"] = readFile(t, "testdata/userstore/emails_test.go")
	for _, name := range []string{"orders.go", "orders_test.go", "consumer_test.go", "emails_test.go"} {
		s.write("orders/"+name, shown[name])
	}
	s.useServersOfCaller()
	s.env = append(s.env, "EFFECTONCE_SEED=1", "EFFECTONCE_KEEP=0", "TMPDIR="+os.TempDir()) // the servers' users must read certificates there
	s.useOtherDrivers()

	s.mustPassOrSkip("EFFECTONCE_ONLY=handwritten EFFECTONCE_COMPLETE=0 go test -count=1 ./...", "ok")

	s.env = append(s.env, "EFFECTONCE_REQUIRE="+os.Getenv("EFFECTONCE_REQUIRE"))
	var packages, tests []string
	for folder, pattern := range dependOnDriver() {
		packages = append(packages, "github.com/effectonce/effectonce/"+folder)
		tests = append(tests, pattern)
	}
	out, err := s.run("go test -count=1 -run '" + strings.Join(tests, "|") + "' " + strings.Join(packages, " "))
	if err != nil || strings.Contains(out, "no tests to run") {
		t.Errorf("%v\n%s", err, out)
	}
	t.Log(out)
}
