package outside_test

import (
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
)

// The store in memory of the release's manual runs on the release, and then on today's kit.
func TestBaselineOfReleaseStaysGreen(t *testing.T) {
	testlevel.Long(t, "it compiles the release")
	const test = " go test -count=1 "
	tree := treeOfRelease(t)
	s, _ := program{linked: userStore("dedup.go", "dedup_test.go")}.checkOut(t, tree)
	s.mustBuild("cp go.mod old.mod && cp go.sum old.sum")
	s.mustBuild("go mod edit -replace 'github.com/effectonce/effectonce=" + tree + "' old.mod")
	// Behind a replace, the kit sees the version that go.mod requires only under -trimpath.
	s.mustBuild("go mod edit -require github.com/effectonce/effectonce@v0.0.0-" + release + " old.mod")
	s.mustBuild("unset EFFECTONCE_SEED; EFFECTONCE_OUT=$PWD/before" + test + "-trimpath -mod=mod -modfile=old.mod .")
	s.mustBuild("unset EFFECTONCE_SEED; EFFECTONCE_OUT=$PWD/after" + test + ".")
	s.expect("go tool gate -baseline before -fail-if-worse after", 0, "because another version of the kit ran")
}
