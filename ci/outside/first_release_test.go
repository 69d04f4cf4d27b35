package outside_test

import (
	"path/filepath"
	"strings"
	"testing"
)

// The README's listings and the examples of the first release run on today's kit, with the one edit that ci/UPGRADING.md asks for.
func TestProgramsOfFirstRelease(t *testing.T) {
	s := newModule(t, nil)
	repository, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	git := "git -C '" + repository + "' "
	if out, err := s.run(git + "cat-file -e 285c3f7"); err != nil {
		t.Skipf("this test needs the repository's history: %s", out)
	}
	s.mustBuild(git + "archive 285c3f7 README.md '*/example_test.go' ci/outside/testdata/stranger | tar x && mv ci/outside/testdata/stranger/* .")
	for name, text := range shownFiles(t, filepath.Join(s.dir, "README.md")) {
		s.write(name, text)
	}
	s.edit("dedup_test.go", `Name: "dedup",`, `Name: "dedup", Contract: model.Contract{CompletesByKey: "one worker"},`)
	s.useServersOfCaller()
	s.mustBuild("go test -c -o /dev/null ./scenarios ./checker") // their examples print sentences, which may change
	out, err := s.run("EFFECTONCE_PLANS=100 EFFECTONCE_SEED=1 EFFECTONCE_ONLY=stepped,real go test -count=1 -v . ./model ./adapters/...")
	if err != nil || !strings.Contains(out, "dedup: pass, ") {
		t.Errorf("%v\n%s", err, out)
	}
}
