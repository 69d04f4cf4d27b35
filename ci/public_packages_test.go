package ci_test

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const packagesPage = "scenarios/README.md"

const onlyForKit = "This package is exported only because another folder of the kit needs it."

func TestEachPublicPackageIsListedOrSaysThatItIsForKit(t *testing.T) {
	page := readText(t, packagesPage)
	listed := slices.Concat(rows(page, "package"), rows(page, "example"))
	public := publicPackages(t)
	for _, name := range listed {
		if !slices.Contains(public, name) {
			t.Errorf("%s lists %s, which no user can import", packagesPage, name)
		}
	}
	for _, name := range public {
		comment, declares := describePackage(t, name)
		isOfOtherModule := strings.HasPrefix(name, "ci/backends/")
		if declares && !isOfOtherModule && slices.Contains(listed, name) == strings.Contains(comment, onlyForKit) {
			t.Errorf("users can import %s; either list it in %s, or let its comment say %q", name, packagesPage, onlyForKit)
		}
	}
}

// describePackage returns the comment of a package, and whether it declares anything.
func describePackage(t *testing.T, folder string) (comment string, declares bool) {
	t.Helper()
	for _, file := range sources(t) {
		if !file.test && path.Dir(file.name) == folder {
			comment += file.syntax.Doc.Text()
			declares = declares || len(file.syntax.Decls) > 0
		}
	}
	return comment, declares
}

func TestListingsImportOnlyListedPackages(t *testing.T) {
	forUsers := rows(readText(t, packagesPage), "package")
	importOfKit := regexp.MustCompile(`(?m)^\t"` + regexp.QuoteMeta(module) + `/(.+)"$`)
	for _, file := range append(pages(t), "adapters/template/store_test.go") {
		for _, imported := range importOfKit.FindAllStringSubmatch(readText(t, file), -1) {
			if !slices.Contains(forUsers, imported[1]) {
				t.Errorf("%s imports %s, which %s does not list", file, imported[1], packagesPage)
			}
		}
	}
}

// A path such as ./model names a package only in a clone of the kit.
func TestGoDocCommandsWorkInOtherModule(t *testing.T) {
	public := publicPackages(t)
	command := regexp.MustCompile("`go doc (?:-all )?([^` ]+)")
	for _, page := range pages(t) {
		for _, found := range command.FindAllStringSubmatch(readText(t, page), -1) {
			target, hasFullPath := strings.CutPrefix(found[1], module+"/")
			name, _, _ := strings.Cut(target, ".")
			if !hasFullPath || !slices.Contains(public, name) {
				t.Errorf("%s: go doc %s needs the full path of a public package", page, found[1])
			}
		}
	}
}

// publicPackages returns the folders of the packages that another module can import.
func publicPackages(t *testing.T) (folders []string) {
	t.Helper()
	for _, file := range sources(t) {
		folder := path.Dir(file.name)
		isInternal := slices.Contains(strings.Split(folder, "/"), "internal")
		isCommand := file.syntax.Name.Name == "main"
		if !file.test && !isInternal && !isCommand {
			folders = append(folders, folder)
		}
	}
	slices.Sort(folders)
	return slices.Compact(folders)
}
