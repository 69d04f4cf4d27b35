package outside_test

import (
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
)

// The store of the first release's README runs on each release, and then on today's kit.
func TestBaselineOfEachReleaseStaysGreen(t *testing.T) {
	testlevel.Long(t, "it compiles each release")
	s, _ := programs()[0].checkOut(t)
	const test = " go test -count=1 -run '^TestDedup$' "
	const defaults = `unset $(env | grep -o "^EFFECTONCE_[A-Z_]*"); ` // the first release refuses settings that it does not know
	s.mustBuild(defaults + "EFFECTONCE_OUT=$PWD/today" + test + ".")
	for _, release := range []string{"285c3f7", "2a45bca", "d8dfd00", "b2cd4b3", "fdc246f7"} {
		s.mustBuild("cp go.mod old.mod && cp go.sum old.sum && go mod edit -replace 'github.com/effectonce/effectonce=" + treeOf(t, release) + "' old.mod")
		s.mustBuild(defaults + "EFFECTONCE_OUT=$PWD/" + release + test + "-mod=mod -modfile=old.mod .")
		s.expect("go tool gate -baseline "+release+" -fail-if-worse today", 0, "Nothing got worse")
	}
}
