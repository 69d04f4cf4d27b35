package sqlscript

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

var scripts = []struct {
	dialect    Dialect
	text, want string
}{
	{Postgres, "\ufeff-- it's\r\na;;\r\nb -- end", "2:a|3:b"},
	{Postgres, "-- it's\ra;\rb", "2:a|3:b"},
	{Postgres, "a 'x\r\ny';\r\nCOPY t FROM stdin;\r\n1\r\n\\.\r\nb", "1:a 'x\r\ny'|3:COPY t FROM stdin1\r\n|6:b"},
	{Postgres, `a '\'; b E'\';' ";"; /*/ /* ; */ ; */ c`, `1:a '\'|1:b E'\';' ";"|1:c`},
	{Postgres, "DO $x$ $$; $x$; a$b$ $1; c", "1:DO $x$ $$; $x$|1:a$b$ $1|1:c"},
	{Postgres, "CREATE f() BEGIN ATOMIC CASE END; b; END; CREATE RULE (a; b); END", "1:CREATE f() BEGIN ATOMIC CASE END; b; END|1:CREATE RULE (a; b)|1:END"},
	{Postgres, "COPY t FROM stdin;\nit's;\n\\.\nCOPY u FROM stdin;\n\\.\n\\c x\na", "1:COPY t FROM stdinit's;\n|4:COPY u FROM stdin|6:\\c x|7:a"},
	{Postgres, "-- +goose Down\nx;\n-- +migrate Up\na;\n-- migrate:down\ny;", "4:a"},
	{Postgres, "a;\n---- create above / drop below ----\nx;", "1:a"},
	{Postgres, "-- Up Migration\na;\n-- Down Migration\nx;", "2:a"},
	{Postgres, "-- Down migration\na;", "2:a"},
	{Postgres, "-- atlas:txtar\n-- checks.sql --\nx;\n-- migration.sql --\na;\n-- down.sql --\ny;", "5:a"},
	{Postgres, "-- down.sql --\na;", "2:a"},
	{MySQL, "# --- !Ups\na;\n# --- !Downs\nx;", "2:a"},
	{Postgres, "a;\n-- //@UNDO\nx;", "1:a"},
	{Postgres, "INSERT INTO t VALUES (1.5, 'a;'), (NULL, -2); COPY t FROM stdin;\nb\n\\.", "1:INSERT INTO t VALUES (1.5, 'a;'), (NULL, -2)|1:COPY t FROM stdinb\n"},
	{Postgres, "a;\nb 'c", "f:2: the quote or comment that begins here never ends"},
	{MySQL, "a '\\';' `;\\`; # it's\nb 1--1; c", "1:a '\\';' `;\\`|2:b 1--1|2:c"},
	{MySQL, "delimiter $$\na; END$$\nDELIMITER ;\nb;", "2:a; END|4:b"},
	{MySQL, "/*M!999999\\- sandbox */\n/*!40101 a */;", "2:/*!40101 a */"},
}

func TestScriptIsSplitAsByItsClient(t *testing.T) {
	for _, c := range scripts {
		statements, err := Split(c.dialect, []File{{"f", c.text}})
		var got []string
		for _, s := range statements {
			got = append(got, fmt.Sprint(s.Line, ":", s.Text, s.Rows))
		}
		if err != nil {
			got = append(got, err.Error())
		}
		if strings.Join(got, "|") != c.want {
			t.Errorf("%q: got %q, want %q", c.text, got, c.want)
		}
	}
}

func FuzzSplit(f *testing.F) {
	for _, c := range scripts {
		f.Add(c.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, d := range []Dialect{Postgres, MySQL} {
			statements, _ := Split(d, []File{{"f", text}})
			for _, s := range statements {
				for i, token := range s.Tokens {
					if token.Text == "" || s.Replace(i, i, token.Text) != s.Text {
						t.Errorf("%q is not at its place in %q", token.Name(), s.Text)
					}
				}
			}
		}
	})
}

func TestFilesComeInOrderWithoutDownFiles(t *testing.T) {
	for wanted, others := range map[string]string{
		"2_a.up.sql 10_b.up.sql":                    "2_a.down.sql README.md ._2_a.up.sql queries/q.sql",
		"db/1_up.sql db/2_cool_down.sql":            "db/1_down.sql",
		"m/9_a/up.sql m/10_b/migration.sql":         "m/9_a/down.sql",
		"V1__a.sql V1.1__b.sql V10__c.sql R__v.sql": "U1__a.sql",
		"b/V1__a.sql V2__b.sql a/c/V3__c.sql":       "a/notes.sql",
		"V1__a.sql":                                 "mysql/V2__b.sql postgres/V2__b.sql",
		"B2__all.sql V2.1__c.sql R__v.sql":          "B1__all.sql V1__a.sql V2__b.sql",
		"":                                          "1.down.sql",
	} {
		folder := fstest.MapFS{}
		for name := range strings.FieldsSeq(wanted + " " + others) {
			folder[name] = &fstest.MapFile{}
		}
		var files []File
		read, err := Read(folder)
		if err == nil {
			files = read.Files
		}
		if !slices.EqualFunc(files, strings.Fields(wanted), func(f File, name string) bool { return f.Name == name }) || (err != nil) != (wanted == "") {
			t.Errorf("got %v, %v; want %s", files, err, wanted)
		}
	}
}
