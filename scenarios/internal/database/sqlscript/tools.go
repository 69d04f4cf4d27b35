package sqlscript

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model/textfile"
)

// This file knows the marks and tables of migration tools.

// marks calls each for every comment that has a line to itself, with the line's range in the text. Only those lines are
// matched against regular expressions, because a dump can have millions of rows.
func marks(text string, each func(mark string, from, to int)) {
	at := 0
	for line := range strings.Lines(text) {
		mark := strings.TrimSpace(line)
		if strings.HasPrefix(mark, "--") || strings.HasPrefix(mark, "# --") {
			each(mark, at, at+len(line))
		}
		at += len(line)
	}
}

func hasMark(text, pattern string) (found bool) {
	wanted := regexp.MustCompile(pattern)
	marks(text, func(mark string, _, _ int) {
		if !found {
			found = wanted.MatchString(mark)
		}
	})
	return found
}

// sectionMarks returns the patterns of the comments that begin an Up section and a Down section. It knows those of goose,
// sql-migrate, dbmate, tern, node-pg-migrate, Play, MyBatis and Atlas.
func sectionMarks(text string) (upMark, downMark *regexp.Regexp) {
	const upMigration = `^--[\s-]*up\s+migration[\s-]*$`
	up := `^--\s*(\+goose\s+|\+migrate\s+|migrate:)up\b|^(# -)?--\s*!Ups$`
	down := `^--\s*((\+goose\s+|\+migrate\s+|migrate:)down\b|-- create above / drop below|//@UNDO$)|^(# -)?--\s*!Downs$`
	if hasMark(text, "(?i)"+upMigration) { // otherwise "Down migration" may be any comment
		up += "|" + upMigration
		down += `|^--[\s-]*down\s+migration[\s-]*$`
	}
	if hasMark(text, `^-- atlas:txtar`) {
		up += `|^-- migration\.sql --$`
		down += `|^-- \S+ --$`
	}
	return regexp.MustCompile("(?i)" + up), regexp.MustCompile("(?i)" + down)
}

// decode keeps a carriage return, which may be a part of a literal. Only in a script without any line feed is it the end of a line.
func decode(script string) string {
	script = textfile.Decode(script)
	if strings.Contains(script, "\n") {
		return script
	}
	return strings.ReplaceAll(script, "\r", "\n")
}

// upOnly decodes a script and empties the lines of its Down sections. The other lines keep their numbers.
func upOnly(text string) string {
	text = decode(text)
	upMark, downMark := sectionMarks(text)
	var kept strings.Builder
	done := 0 // the end of the text that kept covers
	advance := func(to int, keep bool) {
		part := text[done:to]
		if !keep {
			part = strings.Repeat("\n", strings.Count(part, "\n"))
		}
		kept.WriteString(part)
		done = to
	}
	inUpSection := true
	marks(text, func(mark string, from, to int) {
		beginsUp := upMark.MatchString(mark)
		if beginsUp || downMark.MatchString(mark) {
			advance(from, inUpSection)
			advance(to, false) // the mark's own line
			inUpSection = beginsUp
		}
	})
	if done == 0 { // the script has no sections
		return text
	}
	advance(len(text), inUpSection)
	return kept.String()
}

// HasNoTransaction reports whether the file tells its tool to commit each statement.
func (f File) HasNoTransaction() bool {
	const noTransaction = `(?i)^--\s*(\+goose\s+no\s+transaction|atlas:txmode\s+none|migrate:up\s.*transaction:false|` +
		`\+migrate\s+up\s+notransaction|-- tern: disable-tx)`
	return hasMark(f.Text, noTransaction)
}

// fromSnapshot drops the files that the last snapshot replaces. A snapshot is a checkpoint of Atlas, or a baseline of Flyway.
func fromSnapshot(files []File) []File {
	isBaseline := regexp.MustCompile(`^B[\d._]+__`)
	for i, f := range slices.Backward(files) {
		name := path.Base(f.Name)
		if isBaseline.MatchString(name) {
			version, _, _ := strings.Cut(name[1:], "__")
			return slices.DeleteFunc(files[i:], func(other File) bool {
				otherVersion, _, _ := strings.Cut(baseOf(other.Name), "__")
				return strings.HasPrefix(otherVersion, "V") && orderOf(otherVersion) <= orderOf("V"+version)
			})
		}
		if strings.Contains(f.Text, "atlas:checkpoint") && hasMark(f.Text, `^-- atlas:checkpoint`) {
			return files[i:]
		}
	}
	return files
}

// withVersionTable puts a file first that creates the table in which a tool records its migrations. It does so only if a file
// names that table and none creates it.
func withVersionTable(files []File) []File {
	tables := []struct{ name, columns, onlyWith string }{
		{"schema_migrations", "version varchar(128) PRIMARY KEY", "migrate:up"},         // dbmate
		{"schema_migrations", "version bigint PRIMARY KEY, dirty boolean NOT NULL", ""}, // golang-migrate
		{"goose_db_version", "id serial PRIMARY KEY, version_id bigint NOT NULL, is_applied boolean NOT NULL, " +
			"tstamp timestamp DEFAULT now()", ""},
		{"flyway_schema_history", "installed_rank int PRIMARY KEY, version varchar(50), description varchar(200), " +
			"type varchar(20), script varchar(1000), checksum int, " +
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
			namesTable := slices.ContainsFunc(s.Tokens, func(t Token) bool { return t.Name() == table })
			createsTable := namesTable && (s.Begins("CREATE TABLE") || s.Has("RENAME"))
			if createsTable || mayCreateInBlock(s, table) {
				return false
			}
			if namesTable {
				isNamed = true
			}
		}
	}
	return isNamed
}

// mayCreateInBlock reports whether s is a DO block that may create the table. The body is a single token, so it searches the text.
func mayCreateInBlock(s Statement, table string) bool {
	return s.Begins("DO") && strings.Contains(s.Text, table) && strings.Contains(strings.ToUpper(s.Text), "CREATE TABLE")
}
