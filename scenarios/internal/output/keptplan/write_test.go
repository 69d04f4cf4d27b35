package keptplan_test

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"unicode"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/output/keptplan"
)

const text = "effectonce plan 1\nend 0\n"

func TestEachTestHasItsOwnPlans(t *testing.T) {
	t.Chdir(t.TempDir())
	seen := map[string]string{}
	long := strings.Repeat("a", 800)
	for _, test := range []string{
		"TestShop", "TestShopOrders", "TestShop_a", "TestShop/a", "TestShop/A", "TestShop/a.b", "TestShop/a/b", "TestShop/..", "TestShop/../../x", "TestShop/con",
		"TestShop/注文", "TestShop/заказ", "TestShop/ऑर्डर", "TestShop/é", "TestShop/٣", "TestShop/🛒", "Test注文", "Test" + long, "Test" + long + "b", "TestShop/" + long,
	} {
		file, err := keptplan.Write(test, model.DoneStaysDone, text, "a sentence")
		if err != nil {
			t.Errorf("%.40q: %v", test, err)
			continue
		}
		folder := filepath.Dir(file)
		if other, taken := seen[folder]; taken {
			t.Errorf("%.40q has the same folder as %.40q: %s", test, other, folder)
		}
		seen[folder] = test
		if found, err := keptplan.Read(test); err != nil || len(found) != 1 || found[0].Path != file {
			t.Errorf("%.40q: found %v, %v", test, found, err)
		}
		// Go downloads no module with another character in the name of a file.
		if strings.ContainsFunc(folder, func(r rune) bool { return !unicode.IsLetter(r) && !strings.ContainsRune("0123456789-_@/", r) }) || !filepath.IsLocal(folder) {
			t.Errorf("%.40q: a module cannot have the folder %q", test, folder)
		}
	}
	if seen[filepath.Join("testdata", "effectonce", "TestShopOrders")] == "" {
		t.Errorf("a test function has no folder of its own name: %q", seen)
	}
}

// go test -count=5 runs a parallel test five times at once.
func TestSamePlanIsWrittenOnce(t *testing.T) {
	t.Chdir(t.TempDir())
	var all sync.WaitGroup
	for range 50 {
		all.Go(func() {
			if _, err := keptplan.Write("TestShop", model.DoneStaysDone, text, "a sentence"); err != nil {
				t.Error(err)
			}
			if found, err := keptplan.Read("TestShop"); err != nil || len(found) != 1 {
				t.Errorf("found %v, %v", found, err)
			}
		})
	}
	all.Wait()
	if entries, err := os.ReadDir("testdata/effectonce/TestShop"); err != nil || len(entries) != 1 {
		t.Errorf("%v, %v", entries, err)
	}
}

func TestNumberOfKeptPlansIsLimited(t *testing.T) {
	t.Chdir(t.TempDir())
	var err error
	written := 0
	for ; err == nil && written < 1000; written++ {
		_, err = keptplan.Write("TestShop", model.DoneStaysDone, strings.Repeat("#\n", written)+text, "a sentence")
	}
	if err == nil || !strings.Contains(err.Error(), "delete some") {
		t.Errorf("after %d files: %v", written, err)
	}
}

func TestCommentHidesPasswords(t *testing.T) {
	t.Chdir(t.TempDir())
	file, err := keptplan.Write("TestShop", model.DoneStaysDone, text, "the handler returns postgres://shop:s3cret@db/shop")
	if err != nil {
		t.Fatal(err)
	}
	if written, err := os.ReadFile(file); err != nil || strings.Contains(string(written), "s3cret") {
		t.Errorf("%s, %v", written, err)
	}
}
