package ci_test

import (
	"slices"
	"strings"
	"testing"
)

// layerOf numbers the folders of scenarios/internal from the bottom. It is -1 for an unknown one.
func layerOf(folder string) int {
	layers := [][]string{
		{"plan"},
		{"engine"},
		{"config", "database"},
		{"output"},
		{"store", "delivery"},
		{"experiment", "selfcheck"},
		{"scenarios"}, // the public package
		{"address", "fixture"},
	}
	return slices.IndexFunc(layers, func(layer []string) bool { return slices.Contains(layer, folder) })
}

func folderOf(path string) (folder string, hasLayer bool) {
	if path == module+"/scenarios" {
		return "scenarios", true
	}
	below, hasLayer := strings.CutPrefix(path, module+"/scenarios/internal/")
	folder, _, _ = strings.Cut(below, "/")
	return folder, hasLayer
}

func TestNoImportRunsUpwards(t *testing.T) {
	checked := 0
	for path, p := range list(t) {
		from, hasLayer := folderOf(path)
		if !hasLayer {
			continue
		}
		if layerOf(from) < 0 {
			t.Errorf("%s has no layer; add it to layerOf and to scenarios/internal/README.md", from)
		}
		for _, imported := range p.Imports {
			to, hasLayer := folderOf(imported)
			if !hasLayer || to == from {
				continue
			}
			checked++
			if layerOf(to) >= layerOf(from) {
				t.Errorf("%s imports %s, which is not in a lower layer", path, imported)
			}
		}
	}
	if checked == 0 {
		t.Error("go list shows no import between the folders")
	}
}
