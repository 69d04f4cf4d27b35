// Command apicheck prints the incompatible changes between two checkouts of a module, one on each line:
//
//	apicheck OLD-DIR NEW-DIR
//
// It is apidiff, extended to aliases. By itself apidiff reports each use of a type that has moved to another package behind an
// alias, and does not look at the fields and methods of that type.
package main

import (
	"fmt"
	"go/types"
	"log"
	"os"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 3 {
		log.Fatal("usage: apicheck OLD-DIR NEW-DIR")
	}
	before, after := load(os.Args[1]), load(os.Args[2])
	c := comparison{moved: map[string]string{}}
	for path, old := range before {
		if current := after[path]; current != nil {
			c.comparePackage(path, old, current)
		} else {
			fmt.Println(path + ": removed")
		}
	}
	for _, change := range slices.DeleteFunc(c.changes, c.isOnlyMove) {
		fmt.Println(change.path + "." + change.message)
	}
}

// load returns the packages that another module can import, by their folders.
func load(dir string) map[string]*types.Package {
	const mode = packages.NeedName | packages.NeedModule | packages.NeedTypes | packages.NeedImports | packages.NeedDeps
	loaded, err := packages.Load(&packages.Config{Dir: dir, Mode: mode}, "./...")
	if err != nil || len(loaded) == 0 || packages.PrintErrors(loaded) > 0 {
		log.Fatalf("apicheck: cannot load the packages of %s: %v", dir, err)
	}
	public := map[string]*types.Package{}
	for _, p := range loaded {
		if p.Name != "main" && !strings.Contains(p.PkgPath+"/", "/internal/") {
			public[strings.TrimPrefix(p.PkgPath, p.Module.Path+"/")] = p.Types
		}
	}
	return public
}

type change struct {
	path, message string
	old, current  *types.Package // the message names types relative to these
}

type comparison struct {
	changes []change
	moved   map[string]string // the full name of each exported type, by its old one
}

func (c *comparison) comparePackage(path string, old, current *types.Package) {
	for _, message := range incompatible(old, current) {
		c.changes = append(c.changes, change{path, message, old, current})
	}
	for _, name := range old.Scope().Names() {
		oldType, newType := definition(old, name), definition(current, name)
		if oldType == nil || newType == nil {
			continue
		}
		c.moved[fullName(oldType)] = fullName(newType)
		if oldType.Pkg() == old && newType.Pkg() == current {
			continue // the comparison above has covered it
		}
		c.compareAliased(path, oldType, newType)
	}
}

// compareAliased compares the fields and methods of a type that is defined in another package, before or after the change.
func (c *comparison) compareAliased(path string, oldType, newType *types.TypeName) {
	old, current := oldType.Pkg(), newType.Pkg()
	// apidiff matches types by name, and this one may have been renamed, too. So its package also gets the old name.
	current.Scope().Insert(types.NewTypeName(0, current, oldType.Name(), newType.Type()))
	aboutType := regexp.MustCompile(`^(\(\*)?` + oldType.Name() + `\b`)
	for _, message := range incompatible(old, current) {
		if aboutType.MatchString(message) {
			c.changes = append(c.changes, change{path, message, old, current})
		}
	}
}

func incompatible(old, current *types.Package) (messages []string) {
	for _, c := range apidiff.Changes(old, current).Changes {
		if !c.Compatible {
			messages = append(messages, c.Message)
		}
	}
	return messages
}

// definition follows the aliases of an exported type. It returns nil for other names.
func definition(p *types.Package, name string) *types.TypeName {
	t, isType := p.Scope().Lookup(name).(*types.TypeName)
	if !isType || !t.Exported() {
		return nil
	}
	named, isNamed := types.Unalias(t.Type()).(*types.Named)
	if !isNamed {
		return nil
	}
	return named.Obj()
}

func fullName(t *types.TypeName) string { return t.Pkg().Path() + "." + t.Name() }

// isOnlyMove reports whether the old and the new type in a message differ only in where their named types are defined.
func (c *comparison) isOnlyMove(ch change) bool {
	_, both, changed := strings.Cut(ch.message, ": changed from ")
	oldType, newType, _ := strings.Cut(both, " to ")
	return changed && c.resolve(ch.old, oldType) == c.resolve(ch.current, newType)
}

// resolve replaces each named type in a text by its full name of today.
func (c *comparison) resolve(p *types.Package, text string) string {
	text = strings.ReplaceAll(text, " any]", "]") // a generic type prints its constraint, and its alias does not
	return regexp.MustCompile(`\w[\w./-]*`).ReplaceAllStringFunc(text, func(name string) string {
		for _, candidate := range append([]*types.Package{p}, p.Imports()...) {
			short, qualified := strings.CutPrefix(name, candidate.Path()+".")
			if t := definition(candidate, short); t != nil && (qualified || candidate == p) {
				name = fullName(t)
				break
			}
		}
		if today, moved := c.moved[name]; moved {
			return today
		}
		return name
	})
}
