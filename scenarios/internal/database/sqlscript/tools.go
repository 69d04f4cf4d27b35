package sqlscript

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model/textfile"
)

// This file knows the marks and tables of migration tools.

// marks finds the comments that have a line to themselves, with their places. So the rows of a dump meet no regular expression.
func marks(text string, each func(mark string, from, to int)) {
	at := 0
	for line := range strings.Lines(text) {
		if mark := strings.TrimSpace(line); strings.HasPrefix(mark, "--") || strings.HasPrefix(mark, "# --") {
			each(mark, at, at+len(line))
		}
		at += len(line)
	}
}

func hasMark(text, pattern string) (found bool) {
	is := regexp.MustCompile(pattern)
	marks(text, func(mark string, _, _ int) { found = found || is.MatchString(mark) })
	return found
}

// upOnly decodes a script and empties the lines of its Down sections: those of goose, sql-migrate, dbmate, tern, node-pg-migrate, Play,
// MyBatis and Atlas.
func upOnly(text string) string {
	text = textfile.Decode(text)
	const upMigration = `^--[\s-]*up\s+migration[\s-]*$`
	ups, downs := `^--\s*(\+goose\s+|\+migrate\s+|migrate:)up\b|^(# -)?--\s*!Ups$`, `^--\s*((\+goose\s+|\+migrate\s+|migrate:)down\b|-- create above / drop below|//@UNDO$)|^(# -)?--\s*!Downs$`
	if hasMark(text, "(?i)"+upMigration) { // otherwise "Down migration" may be any comment
		ups, downs = ups+"|"+upMigration, downs+`|^--[\s-]*down\s+migration[\s-]*$`
	}
	if hasMark(text, `^-- atlas:txtar`) {
		ups, downs = ups+`|^-- migration\.sql --$`, downs+`|^-- \S+ --$`
	}
	isUp, isDown := regexp.MustCompile("(?i)"+ups), regexp.MustCompile("(?i)"+downs)
	var kept strings.Builder
	up, done := true, 0
	take := func(to int) {
		if part := text[done:to]; up {
			kept.WriteString(part)
		} else {
			kept.WriteString(strings.Repeat("\n", strings.Count(part, "\n")))
		}
		done = to
	}
	marks(text, func(mark string, from, to int) {
		if begins := isUp.MatchString(mark); begins || isDown.MatchString(mark) {
			take(from)
			up = false
			take(to)
			up = begins
		}
	})
	if done == 0 {
		return text
	}
	take(len(text))
	return kept.String()
}

// HasNoTransaction reports whether the file tells its tool to commit each statement.
func (f File) HasNoTransaction() bool {
	return hasMark(f.Text, `(?i)^--\s*(\+goose\s+no\s+transaction|atlas:txmode\s+none|migrate:up\s.*transaction:false|\+migrate\s+up\s+notransaction|-- tern: disable-tx)`)
}

// fromSnapshot begins at the last file that stands for all before it: a checkpoint of Atlas, or a baseline of Flyway.
func fromSnapshot(files []File) []File {
	isBaseline := regexp.MustCompile(`^B[\d._]+__`)
	for i, f := range slices.Backward(files) {
		name := path.Base(f.Name)
		if isBaseline.MatchString(name) {
			version, _, _ := strings.Cut(name[1:], "__")
			return slices.DeleteFunc(files[i:], func(other File) bool {
				own, _, _ := strings.Cut(baseOf(other.Name), "__")
				return strings.HasPrefix(own, "V") && orderOf(own) <= orderOf("V"+version)
			})
		}
		if strings.Contains(f.Text, "atlas:checkpoint") && hasMark(f.Text, `^-- atlas:checkpoint`) {
			return files[i:]
		}
	}
	return files
}

// withVersionTable begins with the table in which a tool notes its migrations, if a file names that table and none creates it.
func withVersionTable(files []File) []File {
	tables := []struct{ name, columns, onlyWith string }{
		{"schema_migrations", "version varchar(128) PRIMARY KEY", "migrate:up"},         // dbmate
		{"schema_migrations", "version bigint PRIMARY KEY, dirty boolean NOT NULL", ""}, // golang-migrate
		{"goose_db_version", "id serial PRIMARY KEY, version_id bigint NOT NULL, is_applied boolean NOT NULL, tstamp timestamp DEFAULT now()", ""},
		{"flyway_schema_history", "installed_rank int PRIMARY KEY, version varchar(50), description varchar(200), type varchar(20), script varchar(1000), checksum int, " +
			"installed_by varchar(100), installed_on timestamp DEFAULT now(), execution_time int, success boolean", ""},
	}
	for _, t := range tables {
		isOfTool := slices.ContainsFunc(files, func(f File) bool { return strings.Contains(f.Text, t.onlyWith) })
		if isOfTool && needsTable(files, t.name) {
			return slices.Insert(files, 0, File{"the tool's table " + t.name, "CREATE TABLE " + t.name + " (" + t.columns + ")"})
		}
	}
	return files
}

// needsTable reports whether a statement names a table that no statement creates.
func needsTable(files []File, table string) (isNamed bool) {
	for _, f := range files {
		if !strings.Contains(f.Text, table) {
			continue
		}
		statements, _ := Split(Postgres, []File{f}) // good enough for names in MySQL, too; a broken file gets its error later
		for _, s := range statements {
			at := slices.IndexFunc(s.Tokens, func(t Token) bool { return t.Name() == table })
			if at >= 0 && (s.Begins("CREATE TABLE") || s.Has("RENAME")) || s.Begins("DO") && strings.Contains(s.Text, table) && strings.Contains(strings.ToUpper(s.Text), "CREATE TABLE") {
				return false
			}
			isNamed = isNamed || at >= 0
		}
	}
	return isNamed
}
