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
	"unicode"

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
	listed, err := list(fsys)
	if err != nil {
		return nil, err
	}
	names := choose(listed)
	if names == nil {
		return nil, errors.New("the folder has no *.sql file that migrates up")
	}
	if err := checkLayout(listed, names); err != nil {
		return nil, fmt.Errorf("%w, so the kit cannot tell which files run in which order; name the folder with the migrations, "+
			"or call your migration tool in Migrated", err)
	}
	files, err := readAll(fsys, names)
	if err != nil {
		return nil, err
	}
	return &Folder{Files: withVersionTable(fromSnapshot(files)), Skipped: skipped(listed, names)}, nil
}

// checkLayout refuses chosen files that are no sequence. Only a folder with a version tells two files of one name apart.
func checkLayout(listed, chosen []string) error {
	if slices.ContainsFunc(listed, func(name string) bool { return path.Base(name) == "sqitch.plan" }) {
		return errors.New("the folder has a plan of Sqitch")
	}
	byBase := map[string]string{}
	for _, name := range chosen {
		if strings.ContainsFunc(path.Dir(name), unicode.IsDigit) {
			continue
		}
		if other, isTaken := byBase[path.Base(name)]; isTaken {
			return fmt.Errorf("the folder has both %s and %s", other, name)
		}
		byBase[path.Base(name)] = name
	}
	return nil
}

// list returns the files of the first levels, without hidden ones and those that undo a migration. Unlike fs.WalkDir, it follows links.
func list(fsys fs.FS) ([]string, error) {
	const levels = 6
	var names []string
	for level := range levels {
		ofLevel, err := fs.Glob(fsys, strings.Repeat("*/", level)+"*.*")
		if err != nil {
			return nil, err
		}
		names = append(names, ofLevel...)
	}
	return withoutHiddenAndUndo(names), nil
}

func withoutHiddenAndUndo(names []string) []string {
	exists := map[string]bool{}
	for _, name := range names {
		exists[strings.ToLower(name)] = true
	}
	ignored := regexp.MustCompile(`(^|/)\.|(^|/)U[\d._]+__|(?i)(^|[/.])(down|undo|rollback)\.sql$|(^|/)(down|undo|rollback|revert)/`)
	flywayUndo := regexp.MustCompile(`(^|/)u([\d._]+__)`)
	return slices.DeleteFunc(names, func(name string) bool {
		if ignored.MatchString(name) {
			return true
		}
		// Names such as 1_countdown.sql and u1__users.sql may migrate up. They count as undo files only if the matching
		// up file exists.
		lower := strings.ToLower(name)
		upFile := flywayUndo.ReplaceAllString(lower, "${1}v${2}")
		if stem, isDown := strings.CutSuffix(lower, "down.sql"); isDown {
			upFile = stem + "up.sql"
		}
		return upFile != lower && exists[upFile]
	})
}

// baseOf returns the name of a file without its folder, and with Flyway's V or R as a capital.
func baseOf(name string) string {
	base := path.Base(name)
	isVersion := len(base) > 1 && base[0] == 'v' && isDigit(base[1])
	if isVersion || strings.HasPrefix(base, "r__") {
		return strings.ToUpper(base[:1]) + base[1:]
	}
	return base
}

func isSQL(name string) bool  { return strings.EqualFold(path.Ext(name), ".sql") }
func levelOf(name string) int { return strings.Count(name, "/") }

// choose returns the SQL files that run, in their order. names is sorted by level. Only Flyway reads subfolders, so for other
// tools the files come from the first level that has any.
func choose(names []string) []string {
	scripts := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !isSQL(name) })
	if len(scripts) == 0 {
		return nil
	}
	firstLevel := slices.DeleteFunc(slices.Clone(scripts), func(name string) bool { return levelOf(name) > levelOf(scripts[0]) })
	ofFlyway, repeatsVersion := flywayScripts(scripts)
	usesOtherTool := slices.ContainsFunc(firstLevel, func(name string) bool { return !slices.Contains(ofFlyway, name) })
	if usesOtherTool || repeatsVersion { // subfolders that repeat a version are for different servers
		return sortedBy(firstLevel, orderOf)
	}
	return sortedBy(ofFlyway, func(name string) string { return orderOf(path.Base(name)) })
}

// flywayScripts returns the scripts that have Flyway's names, and whether two of them have the same version.
func flywayScripts(scripts []string) (ofFlyway []string, repeatsVersion bool) {
	flywayName := regexp.MustCompile(`^(?:([VB][\d._]+)__|R__)`)
	seen := map[string]bool{}
	for _, name := range scripts {
		match := flywayName.FindStringSubmatch(baseOf(name))
		if match == nil {
			continue
		}
		version := match[1]
		if version == "" { // a repeatable migration has only its name
			version = baseOf(name)
		}
		if seen[version] {
			repeatsVersion = true
		}
		seen[version] = true
		ofFlyway = append(ofFlyway, name)
	}
	return ofFlyway, repeatsVersion
}

func sortedBy(names []string, keyOf func(string) string) []string {
	keys := map[string]string{}
	for _, name := range names {
		keys[name] = keyOf(name)
	}
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(keys[a], keys[b]) })
	return names
}

// orderOf returns a sort key that puts 2 before 10, and V1__a before V1_1__b. Flyway's repeatable migrations come last.
func orderOf(name string) string {
	folder, _ := path.Split(name)
	name = baseOf(name)
	if strings.HasPrefix(name, "R__") {
		name = "~" + name
	}
	name = strings.Replace(name, "__", " ", 1) // a space sorts before the rest of a longer version
	padWithZeros := func(number string) string { return fmt.Sprintf("%024s", number) }
	return regexp.MustCompile(`\d+`).ReplaceAllStringFunc(folder+name, padWithZeros)
}

// skipped returns the numbered files that are code or SQL, and do not run.
func skipped(names, chosen []string) []string {
	migration := regexp.MustCompile(`(?i)(^|/)(V[\d._]+__|\d+[_.-]?)[^/]*\.(sql|go|java|kt|py|rb|php|exs|sh|[cm]?js|ts|xml|ya?ml)$`)
	ofTests := regexp.MustCompile(`(?i)(^|/)testdata/|_test\.go$`)
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return !migration.MatchString(name) || ofTests.MatchString(name) || slices.Contains(chosen, name)
	})
}

// readAll checks the total size of the files before it reads any of them.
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
		total += info.Size()
		if total > MostBytes {
			return nil, fmt.Errorf("with %s the SQL files have more than %d MiB; dump only the schema, and the rows that your code needs",
				name, MostBytes>>20)
		}
	}
	for _, name := range names {
		text, err := readText(fsys, name)
		if err != nil {
			return nil, err
		}
		files = append(files, File{name, decode(text)})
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
	n, err := io.Copy(&text, io.LimitReader(f, MostBytes+1))
	if err != nil {
		return "", err
	}
	if n > MostBytes {
		return "", fmt.Errorf("%s has grown beyond %d MiB", name, MostBytes>>20)
	}
	return text.String(), nil
}

// Warn tells the context's run about skipped migrations, because its schema may then differ from the team's. tool names the
// kit's function that takes the team's migration tool. Warn does nothing on a nil folder.
func (f *Folder) Warn(ctx context.Context, tool string) {
	if doubt := f.doubt(tool); doubt != "" {
		interference.Of(ctx).Lacks(doubt)
	}
}

// Explain adds the skipped files to the error of a migration, because they may be its cause.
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
