package runfolder_test

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"unicode/utf8"

	"github.com/effectonce/effectonce/scenarios/internal/engine/runfolder"
)

// namesOfTests are names that a person may give to a subtest. No two may share a folder, not even on a file system that
// ignores case.
func namesOfTests() []string {
	long := strings.Repeat("a", 800)
	return []string{
		"TestShop", "TestShop/a", "TestShop_a", "TestShop.a", "TestShop/A", "Testshop", "TestSHOP", "testshop", "", ".", "..", "../../x", "TestShop/../../x", "/", "//", "/etc",
		`TestShop/..\..\x`, "C:", "con", "CON", "con.txt", "nul", "TestShop/con", "a.", "a", "a ", " a", ".hidden", "-rf", "~", "$HOME", "a\x00b", "a\nb", "a\tb",
		"TestShop/注文", "TestShop/注文二", "TestShop/заказ", "TestShop/Заказ", "TestShop/طلب", "TestShop/ऑर्डर", "TestShop/é", "TestShop/e\u0301", "TestShop/🛒", "TestShop/🧺", "\xff", "\xfe",
		long, long + "b", long + "/c", strings.Repeat("注", 800), strings.Repeat("注", 801), "TestShop@0123456789ab", "20261217-203919-abcdefgh",
	}
}

func TestEachTestHasItsOwnFolder(t *testing.T) {
	out := t.TempDir()
	seen := map[string]string{}
	for _, importPath := range []string{"example.com/shop", "example.com/shop/a", "example.com/Shop", "example.com", "../..", "con/aux.go", ""} {
		for _, name := range namesOfTests() {
			f, err := runfolder.Create(out, importPath, name)
			if err != nil {
				t.Errorf("%q in %q: %v", name, importPath, err)
				continue
			}
			below, err := filepath.Rel(out, f.Path)
			if err != nil || strings.HasPrefix(below, "..") || !filepath.IsLocal(below) || !utf8.ValidString(below) {
				t.Errorf("%q in %q: the folder %q is not below the chosen one", name, importPath, below)
			}
			folder := strings.ToLower(filepath.Dir(below))
			if other, taken := seen[folder]; taken {
				t.Errorf("%q in %q has the same folder as %s: %s", name, importPath, other, folder)
			}
			seen[folder] = name + " in " + importPath
		}
	}
	f, err := runfolder.Create(out, "example.com/shop", "TestShop")
	if err != nil || filepath.Dir(f.Path) != filepath.Join(out, "example.com", "shop", "TestShop") {
		t.Errorf("an ordinary test is filed in %s, %v", f.Path, err)
	}
}

func TestRunsOfOneTestDoNotMeet(t *testing.T) {
	out := t.TempDir()
	var all sync.WaitGroup
	paths := make([]string, 100)
	for i := range paths {
		all.Go(func() {
			f, err := runfolder.Create(out, "example.com/shop", "TestShop")
			if err == nil {
				err = f.Write("report.json", []byte("{}"))
			}
			if err != nil {
				t.Error(err)
				return
			}
			paths[i] = f.Path
		})
	}
	all.Wait()
	seen := map[string]bool{}
	for _, path := range paths {
		if seen[path] {
			t.Errorf("two runs have the folder %s", path)
		}
		seen[path] = true
	}
}

func TestFolderNamesRunningPlans(t *testing.T) {
	f, err := runfolder.CreateTemporary(t.TempDir(), "example.com/shop", "TestShop/../x")
	if err != nil {
		t.Fatal(err)
	}
	first, second := f.PlanFile(), f.PlanFile()
	first.Note(func() string { return strings.Repeat("a long plan; ", 10_000) })
	first.Note(func() string { return "a plan" })
	second.Note(func() string { return "another plan" })
	first.Release()
	f.PlanFile().Note(func() string { return "the next one" })
	for name, want := range map[string]string{"running-plan-1.txt": "the next one", "running-plan-2.txt": "another plan"} {
		if text, err := os.ReadFile(filepath.Join(f.Path, name)); err != nil || strings.TrimRight(string(text), "\n") != want {
			t.Errorf("%s: %q, %v, want %q", name, text, err, want)
		}
	}
	if err := f.End(false); err != nil {
		t.Error(err)
	}
	second.Note(func() string { return "too late" })
	if _, err := os.Stat(f.Path); !os.IsNotExist(err) {
		t.Errorf("the folder of a run that passed is still there: %v", err)
	}
}

// A run that lives must not be reported as dead. TestDeadProcessLeavesItsPlan in package report has dead ones.
func TestLivingRunIsNotDead(t *testing.T) {
	out := t.TempDir()
	f, err := runfolder.Create(out, "example.com/shop", "TestShop")
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Lock(); err != nil {
		t.Fatal(err)
	}
	if dead := runfolder.DeadRuns(out, "example.com/shop", "TestShop"); len(dead) > 0 {
		t.Errorf("%v, want none", dead)
	}
	if err := f.End(true); err != nil {
		t.Fatal(err)
	}
	if dead := runfolder.DeadRuns(out, "example.com/shop", "TestShop"); len(dead) > 0 {
		t.Errorf("after the end: %v, want none", dead)
	}
}
