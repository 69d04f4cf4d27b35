package server

import "testing"

func TestOnlyUsersPullByDefault(t *testing.T) {
	t.Setenv(EnvPull, "")
	kit, err := kitFolder(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if mayPull(Options{}, kit) || !mayPull(Options{pull: pullMissing}, kit) {
		t.Error("inside the kit, only the variable may allow a pull")
	}
	t.Chdir(t.TempDir())
	if !mayPull(Options{}, kit) || mayPull(Options{pull: pullNever}, kit) {
		t.Error("outside the kit, only the variable may forbid a pull")
	}
}
