package sqlscript_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
)

func TestQueryIsSplitAsTheServerReadsIt(t *testing.T) {
	const query = "COPY a FROM stdin; SELECT 'it\\'s;';\n-- +goose Down\nCOMMIT"
	statements, err := sqlscript.SplitQuery(sqlscript.Postgres, query, true)
	var got []string
	for _, s := range statements {
		got = append(got, query[s.Offset:][:len(s.Text)])
	}
	if want := []string{"COPY a FROM stdin", `SELECT 'it\'s;'`, "COMMIT"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v", got, err)
	}
	if _, err := sqlscript.SplitQuery(sqlscript.Postgres, query, false); err == nil {
		t.Error("the quote never ends, but there is no error")
	}
}

func TestOnlyCommitStatementsAreSkipped(t *testing.T) {
	for text, want := range map[string]int{
		"DO $$BEGIN commit; IF a THEN COMMIT AND\nCHAIN ; ELSE /* x */ COMMIT; END IF; END$$": 3,
		"DO $do$BEGIN RAISE 'a; COMMIT;'; PERFORM $$; COMMIT;$$; x := commit; END$do$":        0,
		"CALL p($1, '$$; COMMIT;$$', $$$$, $)":                                                0,
	} {
		without := sqlscript.WithoutCommits(text)
		if strings.Count(without, "NULL") != want || sqlscript.WithCommits(without) != text {
			t.Errorf("%s\nbecame %s", text, without)
		}
	}
}
