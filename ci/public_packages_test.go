package ci_test

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const packagesPage = "scenarios/README.md"

func TestEachPublicPackageIsListed(t *testing.T) {
	page := readText(t, packagesPage)
	forUsers := rows(page, "package")
	otherFolders := rows(page, "folder")
	public := publicPackages(t)
	for _, name := range forUsers {
		if !slices.Contains(public, name) {
			t.Errorf("%s lists %s, which no user can import", packagesPage, name)
		}
	}
	for _, folder := range otherFolders {
		if !slices.ContainsFunc(public, func(name string) bool { return matches(folder+"/...", name) }) {
			t.Errorf("%s names the folder %s, which has no public package", packagesPage, folder)
		}
	}
	for _, name := range public {
		isInOtherFolder := slices.ContainsFunc(otherFolders, func(folder string) bool { return matches(folder+"/...", name) })
		if !slices.Contains(forUsers, name) && !isInOtherFolder {
			t.Errorf("users can import %s; add it to %s, or move it below a folder named internal", name, packagesPage)
		}
	}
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
