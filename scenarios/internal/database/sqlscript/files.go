// Package sqlscript reads a team's migrations and dumps, and splits them into statements as psql and the mysql client do.
package sqlscript

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model/textfile"
)

// File is a script with the name under which errors show it.
type File struct{ Name, Text string }

// Read returns the SQL files in the order of their versions, without those that undo a migration. If the top folder has none, it
// takes those of the first level that has some, as in an embed.FS or with one folder for each migration.
func Read(fsys fs.FS) ([]File, error) {
	if _, err := fs.ReadDir(fsys, "."); err != nil {
		return nil, fmt.Errorf("%w (a relative path begins at the test's package)", err)
	}
	const levels = 6
	ignored := regexp.MustCompile(`(^|/)\.|(^|[/.])(down|undo|rollback)\.sql$|(^|/)U[\d._]+__`)
	for level := range levels {
		all, err := fs.Glob(fsys, strings.Repeat("*/", level)+"*.[sS][qQ][lL]")
		if err != nil {
			return nil, err
		}
		var files []File
		for _, name := range all {
			stem, isDown := strings.CutSuffix(name, "down.sql")
			if ignored.MatchString(name) || isDown && slices.Contains(all, stem+"up.sql") {
				continue
			}
			text, err := fs.ReadFile(fsys, name)
			if err != nil {
				return nil, err
			}
			files = append(files, File{name, string(text)})
		}
		if files != nil {
			sortByVersion(files)
			return files, nil
		}
	}
	return nil, errors.New("the folder has no *.sql file that migrates up")
}

// sortByVersion puts 2 before 10, and V1__a before V1_1__b. Flyway's repeatable migrations come last.
func sortByVersion(files []File) {
	number, keys := regexp.MustCompile(`\d+`), map[string]string{}
	for _, f := range files {
		folder, name := path.Split(f.Name)
		if strings.HasPrefix(name, "R__") {
			name = "~" + name
		}
		keys[f.Name] = number.ReplaceAllStringFunc(folder+strings.Replace(name, "__", " ", 1), func(n string) string { return fmt.Sprintf("%024s", n) })
	}
	slices.SortStableFunc(files, func(a, b File) int { return cmp.Compare(keys[a.Name], keys[b.Name]) })
}

// upOnly decodes a script and empties the lines of its Down sections: those of goose, sql-migrate, dbmate and tern.
func upOnly(text string) string {
	section := regexp.MustCompile(`(?i)^\s*--\s*(?:(?:\+goose\s+|\+migrate\s+|migrate:)(up|down)\b|-- create above / drop below)`)
	var kept strings.Builder
	up := true
	for line := range strings.Lines(textfile.Decode(text)) {
		if found := section.FindStringSubmatch(line); found != nil {
			up, line = strings.EqualFold(found[1], "up"), "\n"
		}
		if !up {
			line = "\n"
		}
		kept.WriteString(line)
	}
	return kept.String()
}
