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
		if now := after[path]; now != nil {
			c.comparePackage(path, old, now)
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
	all, err := packages.Load(&packages.Config{Dir: dir, Mode: mode}, "./...")
	if err != nil || len(all) == 0 || packages.PrintErrors(all) > 0 {
		log.Fatalf("apicheck: cannot load the packages of %s: %v", dir, err)
	}
	public := map[string]*types.Package{}
	for _, p := range all {
		if p.Name != "main" && !strings.Contains(p.PkgPath+"/", "/internal/") {
			public[strings.TrimPrefix(p.PkgPath, p.Module.Path+"/")] = p.Types
		}
	}
	return public
}

type change struct {
	path, message string
	old, now      *types.Package // the message names types relative to these
}

type comparison struct {
	changes []change
	moved   map[string]string // the full name of each exported type, by its old one
}

func (c *comparison) comparePackage(path string, old, now *types.Package) {
	for _, message := range incompatible(old, now) {
		c.changes = append(c.changes, change{path, message, old, now})
	}
	for _, name := range old.Scope().Names() {
		was, is := definition(old, name), definition(now, name)
		if was == nil || is == nil {
			continue
		}
		c.moved[fullName(was)] = fullName(is)
		if was.Pkg() == old && is.Pkg() == now {
			continue
		}
		is.Pkg().Scope().Insert(types.NewTypeName(0, is.Pkg(), was.Name(), is.Type())) // in case it was renamed, too
		ofType := regexp.MustCompile(`^(\(\*)?` + was.Name() + `\b`)
		for _, message := range incompatible(was.Pkg(), is.Pkg()) {
			if ofType.MatchString(message) {
				c.changes = append(c.changes, change{path, message, was.Pkg(), is.Pkg()})
			}
		}
	}
}

func incompatible(old, now *types.Package) (messages []string) {
	for _, c := range apidiff.Changes(old, now).Changes {
		if !c.Compatible {
			messages = append(messages, c.Message)
		}
	}
	return messages
}

// definition follows the aliases of an exported type. It returns nil for other names.
func definition(p *types.Package, name string) *types.TypeName {
	if t, is := p.Scope().Lookup(name).(*types.TypeName); is && t.Exported() {
		if named, is := types.Unalias(t.Type()).(*types.Named); is {
			return named.Obj()
		}
	}
	return nil
}

func fullName(t *types.TypeName) string { return t.Pkg().Path() + "." + t.Name() }

// isOnlyMove reports whether the old and the new type in a message differ only in where their named types are defined.
func (c *comparison) isOnlyMove(of change) bool {
	_, both, changed := strings.Cut(of.message, ": changed from ")
	was, is, _ := strings.Cut(both, " to ")
	return changed && c.resolve(of.old, was) == c.resolve(of.now, is)
}

// resolve replaces each named type in a text by its full name of today.
func (c *comparison) resolve(p *types.Package, text string) string {
	text = strings.ReplaceAll(text, " any]", "]") // a generic type prints its constraint, and its alias does not
	return regexp.MustCompile(`\w[\w./-]*`).ReplaceAllStringFunc(text, func(name string) string {
		for _, in := range append([]*types.Package{p}, p.Imports()...) {
			short, qualified := strings.CutPrefix(name, in.Path()+".")
			if t := definition(in, short); t != nil && (qualified || in == p) {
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
