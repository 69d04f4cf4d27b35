package ci_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

const internal = "scenarios/internal/"

// layers lists the parts of the module from the bottom. A package may import its own part, and the parts of lower layers. A name that
// ends in "/..." includes the packages below it, unless a longer name has them.
func layers() [][]string {
	return [][]string{
		{"model", "model/textfile", "model/sqltext"},
		{"model/internal/lineparser"},
		{"model/history", "model/deliverylog"},
		{"model/spec"},
		{"checker/wording", "chaos/..."},
		{"checker/internal/messagelog"},
		{"checker/internal/tell"},
		{"checker", "adapters/..."},
		judges(),
		{"checker/internal/advise"},
		{"checker/judge"},
		{"checker/page/..."},
		{"ci/...", internal + "plan"},
		{internal + "engine/..."},
		{internal + "config", internal + "database/..."},
		{internal + "output/..."},
		{internal + "store/...", internal + "delivery/..."},
		{internal + "experiment", internal + "selfcheck"},
		{"scenarios"},
		{internal + "address"},
		{"scenarios/..."}, // pgtest, kafkatest and the like
		{internal + "fixture/..."},
	}
}

// judges decide verdicts. They lie above package tell only because a report prints itself, and must not import it.
func judges() []string { return []string{"checker/internal/deliveries", "checker/stores"} }

// The pipelines of stores and of deliveries know nothing of each other, down to their formats.
func pipelineOfStores() []string {
	return []string{internal + "store/...", "checker/stores", "model/spec", "model/history"}
}

func pipelineOfDeliveries() []string {
	return []string{
		internal + "delivery/...", "checker/internal/advise", "checker/internal/deliveries", "checker/internal/messagelog", "model/deliverylog",
	}
}

// crossesPipelines has one exception: a store's requests are traced by the same engine, so they come as the events of a delivery.
func crossesPipelines(from, to string) bool {
	isIn := func(pipeline []string, path string) bool {
		return slices.ContainsFunc(pipeline, func(pattern string) bool { return matches(module+"/"+pattern, path) })
	}
	if from == module+"/"+internal+"store/run" && to == module+"/model/deliverylog" {
		return false
	}
	if isIn(pipelineOfStores(), from) {
		return isIn(pipelineOfDeliveries(), to)
	}
	return isIn(pipelineOfDeliveries(), from) && isIn(pipelineOfStores(), to)
}

// partOf returns the empty part for a package that no layer has.
func partOf(path string) (part string, layer int) {
	name := strings.TrimPrefix(path, module+"/")
	for i, parts := range layers() {
		for _, pattern := range parts {
			if pattern == name {
				return pattern, i
			}
			skipsInternal := strings.HasPrefix(name, internal) && !strings.HasPrefix(pattern, internal)
			if matches(pattern, name) && !skipsInternal && len(pattern) > len(part) {
				part, layer = pattern, i
			}
		}
	}
	return part, layer
}

func checkLayers(p listed) error {
	own, ownLayer := partOf(p.ImportPath)
	if own == "" {
		return fmt.Errorf("%s has no layer; add it to ci/layers_test.go and to scenarios/internal/README.md", p.ImportPath)
	}
	if slices.Contains(judges(), own) && slices.Contains(p.Imports, module+"/checker/internal/tell") {
		return fmt.Errorf("%s imports tell, so a printed word could decide a verdict", p.ImportPath)
	}
	for _, imported := range p.Imports {
		if crossesPipelines(p.ImportPath, imported) {
			return fmt.Errorf("%s imports %s, which belongs to the other pipeline", p.ImportPath, imported)
		}
	}
	upwards := slices.DeleteFunc(slices.Clone(p.Imports), func(imported string) bool {
		part, layer := partOf(imported)
		return !inModule(imported) || part == own || layer < ownLayer
	})
	if len(upwards) > 0 {
		return fmt.Errorf("%s imports %s, which is not in a lower layer", p.ImportPath, strings.Join(upwards, " and "))
	}
	return nil
}

func TestNoImportRunsUpwards(t *testing.T) {
	packages := list(t)
	if packages[module+"/scenarios"].Imports == nil {
		t.Error("go list shows no import of the package scenarios")
	}
	for path, p := range packages {
		if !inModule(path) {
			continue
		}
		if err := checkLayers(p); err != nil {
			t.Error(err)
		}
	}
}

func TestWrongImportIsFound(t *testing.T) {
	for _, c := range []struct {
		from, to  string
		isAllowed bool
	}{
		{internal + "store/run", internal + "store/target", true},
		{internal + "store/run", internal + "engine/instance", true},
		{internal + "store/run", internal + "delivery/rig", false},
		{internal + "delivery/rig", internal + "store/run", false},
		{internal + "unknown", "model", false},
		{"model", "checker", false},
		{"model", "model/history", false},
		{"model/spec", "model/deliverylog", false},
		{"checker/stores", "model/deliverylog", false},
		{internal + "store/campaign", "model/deliverylog", false},
		{internal + "delivery/rig", "model/history", false},
		{internal + "delivery/rig", "checker/stores", false},
		{"checker/internal/messagelog", "checker/internal/advise", false},
		{"checker/internal/deliveries", "checker/internal/advise", false},
		{"checker/internal/deliveries", "checker/internal/tell", false},
		{"checker/stores", "checker/internal/tell", false},
		{"checker/internal/advise", "checker/internal/deliveries", true},
		{"adapters", "checker", false},
		{"scenarios", "scenarios/pgtest", false},
		{"scenarios/pgtest", internal + "fixture/testharness", false},
	} {
		err := checkLayers(listed{ImportPath: module + "/" + c.from, Imports: []string{module + "/" + c.to}})
		if (err == nil) != c.isAllowed {
			t.Errorf("%s imports %s: %v", c.from, c.to, err)
		}
	}
}
