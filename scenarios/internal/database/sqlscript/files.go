// Package sqlscript reads a team's migrations and dumps, and splits them into statements as psql and the mysql client do.
package sqlscript

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model/textfile"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
)

// File is a script with the name under which errors show it.
type File struct{ Name, Text string }

// Folder is what the kit has made of a folder of migrations.
type Folder struct {
	Files   []File   // in the order in which they run
	Skipped []string // look like migrations, and do not run
}

// MostBytes bounds the SQL files of a folder together.
const MostBytes = 256 << 20

// Read returns the SQL files in the order of their versions, without those that undo a migration. If the top folder has none, it
// takes those of the first level that has some, as in an embed.FS or with one folder for each migration.
func Read(fsys fs.FS) (*Folder, error) {
	if _, err := fs.ReadDir(fsys, "."); err != nil {
		return nil, fmt.Errorf("%w (a relative path begins at the test's package)", err)
	}
	all, err := list(fsys)
	if err != nil {
		return nil, err
	}
	names := choose(all)
	if names == nil {
		return nil, errors.New("the folder has no *.sql file that migrates up")
	}
	files, err := readAll(fsys, names)
	if err != nil {
		return nil, err
	}
	return &Folder{Files: withVersionTable(fromSnapshot(files)), Skipped: skipped(all, names)}, nil
}

// list returns the files of the first levels, without hidden ones and those that undo a migration. Unlike fs.WalkDir, it follows links.
func list(fsys fs.FS) (all []string, err error) {
	const levels = 6
	for level := range levels {
		names, err := fs.Glob(fsys, strings.Repeat("*/", level)+"*.*")
		if err != nil {
			return nil, err
		}
		all = append(all, names...)
	}
	listed := map[string]bool{}
	for _, name := range all {
		listed[strings.ToLower(name)] = true
	}
	ignored := regexp.MustCompile(`(^|/)\.|(^|/)U[\d._]+__|(?i)(^|[/.])(down|undo|rollback)\.sql$|(^|/)(down|undo|rollback|revert)/`)
	// These names undo a migration only if it is there, because 1_countdown.sql and u1__users.sql may migrate up.
	undo := regexp.MustCompile(`(^|/)u([\d._]+__)`)
	return slices.DeleteFunc(all, func(name string) bool {
		lower := strings.ToLower(name)
		up := undo.ReplaceAllString(lower, "${1}v${2}")
		if stem, isDown := strings.CutSuffix(lower, "down.sql"); isDown {
			up = stem + "up.sql"
		}
		return ignored.MatchString(name) || up != lower && listed[up]
	}), nil
}

// baseOf returns the name of a file without its folder, and with Flyway's V or R as a capital.
func baseOf(name string) string {
	base := path.Base(name)
	isVersion := len(base) > 1 && base[0] == 'v' && '0' <= base[1] && base[1] <= '9'
	if isVersion || strings.HasPrefix(base, "r__") {
		return strings.ToUpper(base[:1]) + base[1:]
	}
	return base
}

func isSQL(name string) bool  { return strings.EqualFold(path.Ext(name), ".sql") }
func levelOf(name string) int { return strings.Count(name, "/") }

// choose returns the SQL files that run, in their order. Only Flyway reads subfolders. If those repeat a version, they are for
// different servers.
func choose(all []string) []string {
	scripts := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return !isSQL(name) })
	if len(scripts) == 0 {
		return nil
	}
	first := slices.DeleteFunc(slices.Clone(scripts), func(name string) bool { return levelOf(name) > levelOf(scripts[0]) })
	flyway, versions := regexp.MustCompile(`^(?:([VB][\d._]+)__|R__)`), map[string]bool{}
	ofFlyway := slices.DeleteFunc(scripts, func(name string) bool { return !flyway.MatchString(baseOf(name)) })
	isFlyway := !slices.ContainsFunc(first, func(name string) bool { return !slices.Contains(ofFlyway, name) })
	for _, name := range ofFlyway {
		version := cmp.Or(flyway.FindStringSubmatch(baseOf(name))[1], baseOf(name))
		isFlyway, versions[version] = isFlyway && !versions[version], true
	}
	if isFlyway {
		return sortedBy(ofFlyway, func(name string) string { return orderOf(path.Base(name)) })
	}
	return sortedBy(first, orderOf)
}

func sortedBy(names []string, keyOf func(string) string) []string {
	keys := map[string]string{}
	for _, name := range names {
		keys[name] = keyOf(name)
	}
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(keys[a], keys[b]) })
	return names
}

// orderOf puts 2 before 10, and V1__a before V1_1__b. Flyway's repeatable migrations come last.
func orderOf(name string) string {
	folder, _ := path.Split(name)
	name = baseOf(name)
	if strings.HasPrefix(name, "R__") {
		name = "~" + name
	}
	return regexp.MustCompile(`\d+`).ReplaceAllStringFunc(folder+strings.Replace(name, "__", " ", 1), func(n string) string { return fmt.Sprintf("%024s", n) })
}

// skipped returns the numbered files that are code or SQL, and do not run.
func skipped(all, chosen []string) []string {
	migration := regexp.MustCompile(`(?i)(^|/)(V[\d._]+__|\d+[_.-]?)[^/]*\.(sql|go|java|kt|py|rb|php|exs|sh|[cm]?js|ts|xml|ya?ml)$`)
	ofTests := regexp.MustCompile(`(?i)(^|/)testdata/|_test\.go$`)
	return slices.DeleteFunc(slices.Clone(all), func(name string) bool {
		return !migration.MatchString(name) || ofTests.MatchString(name) || slices.Contains(chosen, name)
	})
}

// readAll refuses files that are too large before it reads one.
func readAll(fsys fs.FS, names []string) (files []File, err error) {
	var total int64
	for _, name := range names {
		info, err := fs.Stat(fsys, name)
		if err != nil {
			return nil, err
		}
		if !info.Mode().IsRegular() {
			return nil, fmt.Errorf("%s is no regular file", name)
		}
		if total += info.Size(); total > MostBytes {
			return nil, fmt.Errorf("with %s the SQL files have more than %d MiB; dump only the schema, and the rows that your code needs", name, MostBytes>>20)
		}
	}
	for _, name := range names {
		text, err := readText(fsys, name)
		if err != nil {
			return nil, err
		}
		files = append(files, File{name, textfile.Decode(text)})
	}
	return files, nil
}

// readText holds the file in memory only once.
func readText(fsys fs.FS, name string) (string, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	var text strings.Builder
	if info, err := f.Stat(); err == nil {
		text.Grow(int(min(info.Size(), MostBytes)))
	}
	if n, err := io.Copy(&text, io.LimitReader(f, MostBytes+1)); err != nil || n > MostBytes {
		return "", cmp.Or(err, fmt.Errorf("%s has grown beyond %d MiB", name, MostBytes>>20))
	}
	return text.String(), nil
}

// Warn tells the run of a context that its schema may not be the team's. tool is the function that takes the real tool. A nil folder
// has nothing to tell.
func (f *Folder) Warn(ctx context.Context, tool string) {
	if doubt := f.doubt(tool); doubt != "" {
		interference.Of(ctx).Lacks(doubt)
	}
}

// Explain adds to the error of a migration that a file before it did not run.
func (f *Folder) Explain(err error, tool string) error {
	if doubt := f.doubt(tool); err != nil && doubt != "" {
		return fmt.Errorf("%w\nNote that %s", err, doubt)
	}
	return err
}

func (f *Folder) doubt(tool string) string {
	if f == nil || len(f.Skipped) == 0 {
		return ""
	}
	return fmt.Sprintf("the kit has not applied %q, so the schema may not be yours; call your migration tool in %s", f.Skipped, tool)
}
