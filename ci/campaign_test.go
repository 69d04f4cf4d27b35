package ci_test

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/scenarios"
)

// A wrong name in a file that users copy would fail only on their machines. The module in ci/campaign parses these files.
func TestReadyFilesUseKnownSettings(t *testing.T) {
	known := []string{backend.EnvRequire}
	for _, s := range scenarios.Settings() {
		known = append(known, "EFFECTONCE_"+s.Name)
	}
	files, err := filepath.Glob(filepath.Join(root, "ci", "campaign", "*.y*ml"))
	if err != nil || len(files) != 5 {
		t.Fatalf("%d files, %v; want 5", len(files), err)
	}
	for _, file := range files {
		for _, name := range regexp.MustCompile(`EFFECTONCE_[A-Z_]+`).FindAllString(readText(t, filepath.Join("ci", "campaign", filepath.Base(file))), -1) {
			if !slices.Contains(known, name) {
				t.Errorf("%s has the unknown setting %s", file, name)
			}
		}
	}
}

func TestReadyFilesKeepDefaultsOfGate(t *testing.T) {
	for _, file := range []string{"github-pull-request.yml", "github.yml", "gitlab.yml", "kubernetes-gate.yaml"} {
		command := regexp.MustCompile(`(go tool gate|"/gate").*`).FindString(readText(t, "ci/campaign/"+file))
		if command == "" || strings.Contains(command, "-forbid-skips") || strings.Contains(command, "-complete") {
			t.Errorf("the gate of %s must rely on its defaults: %q", file, command)
		}
	}
}
