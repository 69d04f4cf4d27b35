package outside_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
)

func TestFolderOfTeamWithoutGo(t *testing.T) {
	testlevel.Long(t, "it compiles and runs listings in another module")
	if exec.Command("/usr/bin/python3", "-c", "import flask, psycopg2").Run() != nil {
		t.Skip("/usr/bin/python3 lacks flask or psycopg2; .ci/run installs them; then add -count=1")
	}
	const examples = "../../scenarios/processtest/testdata/"
	s := newModule(t, map[string]string{
		"app.py": readFile(t, examples+"app.py"), "migrations/1_schema.sql": readFile(t, examples+"schema.sql"),
		"effecttest/service_test.go": shownFiles(t, manual+"process.md")["service_test.go"],
	})
	s.useServersOfCaller()
	const test = `cd effecttest && PATH=$(dirname "$(command -v go)"):/usr/bin:$PATH EFFECTONCE_ONLY=handwritten go test -count=1 -v .`
	if out, err := s.run(test); err != nil || !strings.Contains(out, "TestService: pass") {
		t.Fatalf("%v\n%s", err, out)
	}
	s.edit("app.py", `c.rowcount or os.environ.get("BUG")`, "True")
	if out, err := s.run(test); err == nil || !strings.Contains(out, "DOUBLED: ") || !strings.Contains(out, "output.txt") {
		t.Errorf("%v\n%s", err, out)
	}
}
