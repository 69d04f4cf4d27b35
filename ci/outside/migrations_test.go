package outside_test

import (
	"os"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
)

// The module testdata/migrations creates its tables with goose and golang-migrate.
func TestMigrationToolsOfATeam(t *testing.T) {
	testlevel.Long(t, "it compiles a module with many libraries")
	if testing.Short() {
		t.Skip("-short: this test compiles another module")
	}
	t.Parallel()
	s := &userModule{t: t, dir: "testdata/migrations", env: append(userEnv(t), "EFFECTONCE_PLANS=12")}
	for _, name := range []string{"EFFECTONCE_BACKEND", "EFFECTONCE_POSTGRES_DSN", "EFFECTONCE_MARIADB_DSN", "EFFECTONCE_REQUIRE"} {
		s.env = append(s.env, name+"="+os.Getenv(name))
	}
	out, err := s.run("go test -mod=readonly -count=1 -v .")
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if strings.Contains(out, "--- SKIP") {
		t.Skip(out)
	}
}
