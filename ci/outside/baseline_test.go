package outside_test

import (
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
)

// The store in memory of each release's manual runs on that release, and then on today's kit.
func TestBaselineOfEachReleaseStaysGreen(t *testing.T) {
	testlevel.Long(t, "it compiles each release")
	t.Parallel()
	const (
		defaults = `unset $(env | grep -o "^EFFECTONCE_[A-Z_]*"); ` // an old release refuses settings that it does not know
		test     = " go test -count=1 -run '^(TestDedup|TestMemory)$' "
	)
	for _, p := range programs() {
		if p.name != "stores" {
			continue
		}
		t.Run(p.release, func(t *testing.T) {
			s, _ := p.checkOut(t)
			s.mustBuild("cp go.mod old.mod && cp go.sum old.sum")
			s.mustBuild("go mod edit -replace 'github.com/effectonce/effectonce=" + treeOf(t, p.release) + "' old.mod")
			// Behind a replace, the kit sees the version that go.mod requires only under -trimpath.
			s.mustBuild("go mod edit -require github.com/effectonce/effectonce@v0.0.0-" + p.release + " old.mod")
			s.mustBuild(defaults + "EFFECTONCE_OUT=$PWD/before" + test + "-trimpath -mod=mod -modfile=old.mod .")
			s.mustBuild(defaults + "EFFECTONCE_OUT=$PWD/after" + test + ".")
			s.expect("go tool gate -baseline before -fail-if-worse after", 0, "because another version of the kit ran")
		})
	}
}
