package outside_test

import (
	"context"
	"regexp"
	"slices"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/ci/testlevel"
)

func TestNoGoroutineLeaks(t *testing.T) {
	testlevel.Long(t, "it compiles a module with many libraries")
	checkLeaks(newLeakModule(t))
}

// A client of a newer go-redis has a goroutine of its own.
func TestNoGoroutineLeaksOnOtherDrivers(t *testing.T) {
	testlevel.Long(t, "it compiles a module with many libraries")
	s := newLeakModule(t)
	s.useOtherDrivers()
	checkLeaks(s)
}

func newLeakModule(t *testing.T) *userModule {
	return newModule(t, map[string]string{"leak_test.go": readFile(t, "testdata/goleak/leak_test.go")})
}

// checkLeaks runs each server's tests in a process of their own, because a later test would give goroutines time to end.
func checkLeaks(s *userModule) {
	t := s.t
	s.useServersOfCaller()
	s.env = append(s.env, "EFFECTONCE_ONLY=handwritten", "EFFECTONCE_COMPLETE=0")
	s.mustBuild("go mod edit -require go.uber.org/goleak@v1.3.0")
	s.mustBuild("go test -c -o leak.test")
	for _, server := range []struct {
		name, variable string
		open           func(context.Context, backend.Options) (*backend.Server, error)
	}{
		{"Postgres", "EFFECTONCE_POSTGRES_DSN", backend.Postgres},
		{"MariaDB", "EFFECTONCE_MARIADB_DSN", backend.MariaDB},
		{"Redis", "EFFECTONCE_REDIS_URL", backend.RealRedis},
	} {
		t.Run(server.name, func(t *testing.T) {
			lent := backend.Share(server.open)
			defer lent.Close()
			passWith := func(env ...string) {
				t.Helper()
				user := &userModule{t: t, dir: s.dir, env: slices.Concat(s.env, env)}
				user.expect("./leak.test -test.v -test.run "+server.name, 0, "--- PASS")
			}
			passWith("EFFECTONCE_BACKEND=dsn", server.variable+"="+lent.Need(t).DSN())
			passWith("IGNORED_FUNCTION=" + documentedIgnore(t))
		})
	}
}

// documentedIgnore returns the function that a test with a private server is told to ignore.
func documentedIgnore(t *testing.T) string {
	found := regexp.MustCompile(`goleak\.IgnoreAnyFunction\("(.+)"\)`).FindStringSubmatch(readFile(t, "../../adapters/backend/backend.go"))
	if found == nil {
		t.Fatal("the documentation of package backend has no line for goleak")
	}
	return found[1]
}
